// K1: the keeper of a check's command: a small program that outlives the command, and kills all that it has started.
// A process group is not enough, since `su`, `sudo` and `setsid` leave it. Nor is a cgroup: `su` may get another one
// from systemd, and not every host has them. The keeper adopts orphans instead, so no process can get away from it.
// It is in Perl, since neither Node nor a shell has the system call.
import type { Duration } from '@koi/lib/base/time';

/** The system call number of prctl(2) on each architecture. On others, only the command's process group is killed. */
const PRCTL: Readonly<Partial<Record<NodeJS.Architecture, number>>> = { x64: 157, arm64: 167 };

const KEEPER = String.raw`
my ($prctl, $limit, @command) = @ARGV;
my ($SET_PDEATHSIG, $SET_CHILD_SUBREAPER, $SIGTERM, $WNOHANG) = (1, 36, 15, 1);
my $child;
$0 = 'koi-check';

sub has_children {
    my $ended;
    do { $ended = waitpid -1, $WNOHANG } while $ended > 0;
    return $ended == 0;
}

sub is_child {
    open my $file, '<', "/proc/$_[0]/stat" or return 0;
    local $/;
    return <$file> =~ /.*\) \S (\d+)/s && $1 == $$;
}

# The children of a killed process become ours, and are killed in the next round.
sub kill_all {
    kill KILL => -$child if $child;
    for (my $round = 0; $round < 500 && has_children(); $round++) {
        opendir my $all, '/proc' or die "/proc cannot be read: $!\n";
        kill KILL => grep { /^\d+$/ && is_child($_) } readdir $all;
        select undef, undef, undef, 0.01;
    }
}

$SIG{$_} = sub { kill_all(); exit 124 } for qw(TERM INT HUP ALRM);
alarm $limit;
if ($prctl) {
    syscall $prctl + 0, $SET_CHILD_SUBREAPER, 1, 0, 0, 0;
    syscall $prctl + 0, $SET_PDEATHSIG, $SIGTERM, 0, 0, 0;
}
$child = fork // die "no process can be started: $!\n";
if ($child == 0) {
    setpgrp;
    exec { $command[0] } @command or die "$command[0] cannot be started: $!\n";
}
waitpid $child, 0;
my ($code, $signal) = ($? >> 8, $? & 127);
# The last lines of a failed command may still be in its pipe.
for (my $round = 0; ($code || $signal) && $round < 50 && has_children(); $round++) {
    select undef, undef, undef, 0.01;
}
kill_all();
$SIG{$_} = 'DEFAULT' for qw(TERM INT HUP ALRM);
kill $signal, $$ if $signal;
exit($signal ? 128 + $signal : $code);
`;

/**
 * Returns the command line that runs a command under the keeper, which exits with the command's status. The keeper
 * kills all of the command's processes when the command ends, on SIGTERM, when this process dies, and, in case this
 * process hangs, one second after `timeout`.
 */
export function underKeeper(command: readonly string[], timeout: Duration): readonly string[] {
  const limit = Math.ceil(timeout / 1_000) + 1;
  return ['perl', '-e', KEEPER, `${PRCTL[process.arch] ?? 0}`, `${limit}`, ...command];
}
