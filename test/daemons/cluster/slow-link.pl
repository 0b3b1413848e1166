# Passes Ethernet frames between two tap devices, each after a delay in milliseconds. Not every kernel has netem.
use strict;
use warnings;
use Time::HiRes qw(time);

my ($delay, @names) = @ARGV;
my ($TUNSETIFF, $IFF_TAP_NO_PI) = (0x400454ca, 0x1002);
my @taps = map {
  open(my $tap, '+<', '/dev/net/tun') or die "/dev/net/tun: $!";
  ioctl($tap, $TUNSETIFF, my $request = pack('Z16 s x22', $_, $IFF_TAP_NO_PI)) or die "$_: $!";
  $tap;
} @names;
my $both = '';
vec($both, fileno($_), 1) = 1 for @taps;

my @frames;
while (1) {
  my $wait = @frames ? $frames[0][0] - time : undef;
  if (defined $wait && $wait <= 0) {
    my (undef, $to, $frame) = @{ shift @frames };
    syswrite($to, $frame);
    next;
  }
  select(my $readable = $both, undef, undef, $wait) > 0 or next;
  for my $side (grep { vec($readable, fileno($taps[$_]), 1) } 0, 1) {
    sysread($taps[$side], my $frame, 65536) or die "$names[$side]: $!";
    push @frames, [time + $delay / 1000, $taps[1 - $side], $frame];
  }
}
