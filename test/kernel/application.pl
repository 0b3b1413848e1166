# An application that fills its host's memory, and keeps using it. A worker that is killed is replaced.
#
# usage: perl application.pl WORKERS MEGABYTES-OF-EACH
use strict;
use warnings;

my ($workers, $megabytes) = @ARGV;
my ($PAGE, $PAGES_IN_MEGABYTE) = (4096, 256);
# The kernel's log has this name.
$0 = 'application';

sub work {
    my @blocks;
    while (1) {
        my $grows = @blocks < $megabytes;
        my $block = $grows ? @blocks : int rand @blocks;
        vec($blocks[$block], $_ * $PAGE, 8) = 1 for reverse 0 .. $PAGES_IN_MEGABYTE - 1;
        select undef, undef, undef, $grows ? 0.01 : 1;
    }
}

for (my $running = 0; ; $running++) {
    $running-- if $running == $workers && wait;
    my $child = fork // die "fork: $!\n";
    work() if $child == 0;
    select undef, undef, undef, 0.2;
}
