# Watches one port of the switch, also while it is cut off from the others. Prints a line with the time since boot
# whenever the host behind it answers for an address, or sends a datagram to port 9999.
#
# usage: perl watch-port.pl INTERFACE-NUMBER ADDRESS
use strict;
use warnings;
use Socket qw(SOCK_RAW inet_aton);

my ($AF_PACKET, $ALL_PROTOCOLS, $OUTGOING, $ASK_EVERY) = (17, 3, 4, 0.25);
my ($interface, $address) = ($ARGV[0], inet_aton($ARGV[1]));
my $asker = pack 'H12', '020000000099';
my $question = "\xff" x 6 . $asker . pack('nnnCCn', 0x806, 1, 0x800, 6, 4, 1)
    . $asker . inet_aton('192.0.2.99') . "\0" x 6 . $address;

sub now {
    open my $file, '<', '/proc/uptime' or die "/proc/uptime: $!\n";
    return (split ' ', <$file>)[0];
}

socket my $port, $AF_PACKET, SOCK_RAW, 0 or die "socket: $!\n";
bind $port, pack('Snix12', $AF_PACKET, $ALL_PROTOCOLS, $interface) or die "bind: $!\n";
vec(my $wanted = '', fileno $port, 1) = 1;
$| = 1;
for (my $asked = 0; ;) {
    if (now() >= $asked + $ASK_EVERY) {
        $asked = now();
        send $port, $question, 0;
    }
    select(my $ready = $wanted, undef, undef, $ASK_EVERY / 5) > 0 or next;
    my $origin = recv($port, my $frame, 64, 0) or next;
    next if unpack('x10C', $origin) == $OUTGOING || length $frame < 42;
    my ($type, $operation, $protocol, $sender, $to_port) = unpack '@12 n @20 n @23 C @28 a4 @36 n', $frame;
    print now(), " address\n" if $type == 0x806 && $operation == 2 && $sender eq $address;
    print now(), " program\n" if $type == 0x800 && $protocol == 17 && $to_port == 9999;
}
