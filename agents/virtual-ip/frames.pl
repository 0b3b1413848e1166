# Makes and reads Ethernet frames that ask for addresses or announce them. It is in Perl, since a shell cannot send them
# and every Debian has Perl (perl-base).
use strict;
use warnings;
use Socket qw(inet_pton AF_INET AF_INET6 SOCK_DGRAM SOCK_RAW SOL_SOCKET);

use constant { AF_PACKET => 17, SIOCGIFHWADDR => 0x8927, SIOCGIFINDEX => 0x8933 };
use constant { ETH_P_ARP => 0x0806, ETH_P_IPV6 => 0x86dd, ARPHRD_ETHER => 1 };
use constant { SO_ATTACH_FILTER => 26, SOL_PACKET => 263, PACKET_ADD_MEMBERSHIP => 1, PACKET_MR_ALLMULTI => 2 };
# IEEE 802 leaves this EtherType to local use, so a claim starts with a mark.
use constant { ETH_P_CLAIM => 0x88b5, CLAIM_MARK => 'koi claim 1' };
# The instructions of classic BPF, from linux/filter.h.
use constant { LOAD_WORD => 0x20, LOAD_BYTE => 0x30, IF_EQUAL => 0x15, IF_BITS => 0x45, RETURN => 0x06 };

# A socket for whole frames of one protocol. Without a protocol it can only send.
sub packet_socket {
    my ($kind) = @_;
    socket my $socket, AF_PACKET, SOCK_RAW, unpack('S', pack 'n', $kind // 0)
        or die "cannot create a packet socket: $!\n";
    return $socket;
}

# The address of an interface for such a socket, and the hardware address of the interface.
sub link_of {
    my ($interface) = @_;
    my $index = unpack 'x16 i', interface_value($interface, SIOCGIFINDEX);
    my ($type, $mac) = unpack 'x16 S a6', interface_value($interface, SIOCGIFHWADDR);
    die "$interface is not an Ethernet interface\n" if $type != ARPHRD_ETHER;
    return (pack('S n i S C C a8', AF_PACKET, 0, $index, 0, 0, 6, ''), $mac);
}

sub interface_value {
    my ($interface, $request) = @_;
    socket my $any, AF_INET, SOCK_DGRAM, 0 or die "cannot create a socket: $!\n";
    my $value = pack 'a16 x24', $interface;
    ioctl $any, $request, $value or die "$interface: $!\n";
    return $value;
}

# The bytes of an address, which may have a prefix length.
sub bytes_of {
    my ($address) = @_;
    $address =~ s{/.*}{};
    return inet_pton($address =~ /:/ ? AF_INET6 : AF_INET, $address) // die "$address is not an IP address\n";
}

# An ARP frame to all hosts on the link.
sub arp {
    my ($mac, $operation, $sender, $target_mac, $target) = @_;
    return pack('a6 a6 n', "\xff" x 6, $mac, ETH_P_ARP)
        . pack('n n C C n a6 a4 a6 a4', 1, 0x0800, 6, 4, $operation, $mac, $sender, $target_mac, $target);
}

# An ICMPv6 frame to a multicast address.
sub icmp6 {
    my ($mac, $source, $group, $body) = @_;
    my $sum = 0;
    $sum += $_ for unpack 'n*', $source . $group . pack('N N', length $body, 58) . $body;
    $sum = ($sum & 0xffff) + ($sum >> 16) while $sum >> 16;
    substr($body, 2, 2) = pack 'n', ~$sum & 0xffff;
    return pack('a2 a4 a6 n', "\x33\x33", substr($group, 12), $mac, ETH_P_IPV6)
        . pack('N n C C a16 a16', 0x60000000, length $body, 58, 255, $source, $group) . $body;
}

# The frames that announce an address.
sub announcement {
    my ($mac, $ip, $interface) = @_;
    # A request and a reply, since some neighbours only accept one of them (RFC 5944, 4.6).
    return (arp($mac, 1, $ip, "\0" x 6, $ip), arp($mac, 2, $ip, $mac, $ip)) if length $ip == 4;
    # RFC 4861, 7.2.6: to all nodes, with the override flag. If an advertisement lacks the router flag, neighbours remove
    # their default route through this address.
    my $body = pack 'C C n N a16 C C a6', 136, 0, 0, is_router($interface) ? 0xa0000000 : 0x20000000, $ip, 2, 1, $mac;
    return icmp6($mac, $ip, inet_pton(AF_INET6, 'ff02::1'), $body);
}

# Whether this host forwards IPv6 from an interface. The kernel then also answers as a router.
sub is_router {
    my ($interface) = @_;
    open my $setting, '<', "/proc/sys/net/ipv6/conf/$interface/forwarding" or return 0;
    return <$setting> > 0;
}

# Tells the other hosts of the cluster in which epoch this one got an address.
sub claim_frame {
    my ($mac, $ip, $epoch) = @_;
    return pack 'a6 a6 n a12 C/a C/a', "\xff" x 6, $mac, ETH_P_CLAIM, CLAIM_MARK, $ip, $epoch;
}

# Sockets for the frames that other hosts send about these addresses, by protocol.
sub listeners {
    my ($link, @ips) = @_;
    my @ipv4 = grep { length == 4 } @ips;
    my @ipv6 = grep { length == 16 } @ips;
    my %sockets = (ETH_P_CLAIM, listener($link, ETH_P_CLAIM, accept_word(14, substr CLAIM_MARK, 0, 4)));
    # The offsets are those of the sender and the target, for IPv6 of their last four bytes.
    $sockets{+ETH_P_ARP} = listener($link, ETH_P_ARP, map { accept_word(28, $_), accept_word(38, $_) } @ipv4) if @ipv4;
    return %sockets if !@ipv6;
    my @only_icmp = ([LOAD_BYTE, 0, 0, 20], [IF_EQUAL, 1, 0, 58], [RETURN, 0, 0, 0]);
    my @matches = map { accept_word(34, $_), accept_word(74, $_) } map { substr $_, 12 } @ipv6;
    $sockets{+ETH_P_IPV6} = listener($link, ETH_P_IPV6, @only_icmp, @matches);
    # A solicitation goes to a multicast group of its target, which the network card would not pass on.
    my $membership = pack 'i S x10', unpack('x4 i', $link), PACKET_MR_ALLMULTI;
    setsockopt $sockets{+ETH_P_IPV6}, SOL_PACKET, PACKET_ADD_MEMBERSHIP, $membership
        or die "cannot receive multicast: $!\n";
    return %sockets;
}

# A socket for the broadcast and multicast frames that a filter accepts. The kernel drops all others, so that the
# clients' traffic does not wake the program.
sub listener {
    my ($link, $kind, @filter) = @_;
    my @only_multicast = ([LOAD_BYTE, 0, 0, 0], [IF_BITS, 1, 0, 1], [RETURN, 0, 0, 0]);
    my $socket = packet_socket();
    attach_filter($socket, @only_multicast, @filter);
    bind $socket, pack('S n a*', AF_PACKET, $kind, substr $link, 4) or die "cannot listen: $!\n";
    return $socket;
}

# Makes the kernel drop the frames that these instructions do not accept.
sub attach_filter {
    my ($socket, @filter) = @_;
    my @program = map { pack 'S C C L', @$_ } @filter, [RETURN, 0, 0, 0];
    my $code = join '', @program;
    setsockopt $socket, SOL_SOCKET, SO_ATTACH_FILTER, pack 'S x![P] P', scalar @program, $code
        or die "cannot attach a packet filter: $!\n";
}

# The instructions that accept a frame with these four bytes at an offset.
sub accept_word {
    my ($offset, $bytes) = @_;
    return ([LOAD_WORD, 0, 0, $offset], [IF_EQUAL, 0, 1, unpack 'N', $bytes], [RETURN, 0, 0, 128]);
}

# The hardware address that a frame is `from`, and the address that its sender `uses`, `asks` for, or `claims` with an
# `epoch`. Empty for any other frame.
sub meaning_of {
    my ($kind, $frame) = @_;
    $frame = pack 'a1024', $frame;
    if ($kind == ETH_P_ARP) {
        my ($from, $sender, $target) = unpack 'x22 a6 a4 x6 a4', $frame;
        return (from => $from, uses => $sender, asks => $target);
    }
    if ($kind == ETH_P_CLAIM) {
        my ($from, $mark, $ip, $epoch) = unpack 'x6 a6 x2 Z12 C/a C/a', $frame;
        return $mark eq CLAIM_MARK && $epoch =~ /^\d+\z/ ? (from => $from, claims => $ip, epoch => $epoch) : ();
    }
    my ($from, $source, $type, $target, $option, $owner) = unpack 'x6 a6 x10 a16 x16 C x7 a16 C x a6', $frame;
    # A switch may repeat the frame of a host under its own hardware address.
    $from = $owner if $option == 1 || $option == 2;
    return (from => $from, uses => $source, asks => $target) if $type == 135;
    return $type == 136 ? (from => $from, uses => $target) : ();
}

sub mac_text {
    my ($mac) = @_;
    return join ':', unpack '(H2)6', $mac;
}

1;
