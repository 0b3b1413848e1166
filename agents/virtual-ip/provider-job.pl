# What the two jobs of a service with a provider share: they call the provider's program, and write their result. A job
# runs in its own directory: see the file `provider`. All times are in milliseconds.
use strict;
use warnings;
use POSIX ();
BEGIN { require "$ENV{KOI_AGENT}/../command/family.pl" }

# The first pause after a change or a failure. Further ones double.
use constant FIRST_PAUSE => 1000;
use constant { CALL_TICK => 20, OUTPUT_MAX => 65536, TEXT_MAX => 400, LOCK_DESCRIPTOR => 9, KILLS_MAX => 10 };

my ($program, $environment_file, $timeout) =
    map { $_ // '' } @ENV{qw(KOI_SET_PROVIDER KOI_SET_ENVIRONMENT_FILE KOI_SET_PROVIDER_TIMEOUT)};

# A job outlives koi-runner, which reads its output.
$SIG{PIPE} = sub { };
$| = 1;

sub smaller { return $_[0] < $_[1] ? $_[0] : $_[1] }

# The words of a file's first line; none if it cannot be read.
sub words_in {
    open my $file, '<', $_[0] or return;
    return split ' ', <$file> // '';
}

# Since boot.
sub now {
    my ($uptime) = words_in('/proc/uptime');
    return 10 * $uptime =~ tr/.//dr;
}

sub is_wanted { return -s 'settings' }

sub store {
    my ($line) = @_;
    my $file;
    return open($file, '>', 'next') && print($file $line) && close($file) && rename 'next', 'result';
}

sub write_result {
    my ($result, $text, $pause, $took) = @_;
    my ($before) = words_in('result');
    my $at = now();
    my $line = join(' ', $result, $at, $at + $pause, $took, $text) . "\n";
    # If /run is full, the old result makes room. Otherwise each status would start a job, and use up the rate limit.
    if (!store($line) && !(unlink('result') && store($line))) {
        exit 0 if !is_wanted();
        die "cannot store the provider's response: $!\n";
    }
    system 'sh', '-c', '. "$KOI_AGENT/../command/basics" && koi_ask_status' if $result ne ($before // '');
}

# Dies unless root alone can change the file. The environment, too, decides what root runs.
sub require_of_root {
    my ($path) = @_;
    die "$path does not exist on this host: copy it there\n" if !-e $path;
    die "a user other than root can change $path, so koi will not use it: "
        . "make root the owner of the file and its directories, and run chmod go-w on them\n"
        if system 'sh', '-c', '. "$KOI_AGENT/../command/named-paths" && leads_to_root "$0"', $path;
    die "$path is not a file: correct the path\n" if !-f $path;
}

# The same form as for the agent `command`. It is read for each call, so new credentials need no restart.
sub read_environment {
    return if $environment_file eq '';
    require_of_root($environment_file);
    open my $file, '<', $environment_file or die "$environment_file cannot be read: $!\n";
    my %variables;
    while (my $line = <$file>) {
        $line =~ s/^(?:\xef\xbb\xbf)?\s*(?:export )?|\s+\z//ga;
        next if $line =~ /^(?:#|\z)/;
        # The line may be a secret, so the message does not repeat it.
        my ($name, undef, $value) = $line =~ /^([A-Za-z_]\w*)=(["']?)(.*)\2\z/a
            or die "line $. of $environment_file is not of the form NAME=value\n";
        $variables{$name} = $value;
    }
    return %variables;
}

# Kills an unfinished call with all that it has started, also in other process groups, as under `timeout`. A job leads a
# session, which has nothing else.
sub kill_call {
    my ($job) = @_;
    my @sessions = $job;
    for (1 .. KILLS_MAX) { kill KILL => grep { $_ != $job } family_of(\@sessions) or last }
}

# Starts a process that leads a new process group, and kills that group when the returned handle is closed. So a call
# ends with its job, even if the job is killed.
sub start_group {
    pipe my $watched, my $lifeline or die "cannot create a pipe: $!\n";
    my $job = $$;
    my $leader = fork // die "cannot create a process: $!\n";
    if ($leader == 0) {
        setpgrp;
        close $lifeline;
        sysread $watched, my $nothing, 1;
        kill_call($job);
        kill KILL => -$$;
        POSIX::_exit(1);
    }
    setpgrp $leader, $leader;
    return ($leader, $lifeline);
}

# Returns the process, and the pipes of its output and its errors.
sub start_program {
    my ($group, $variables, @arguments) = @_;
    pipe my $output, my $output_end or die "cannot create a pipe: $!\n";
    pipe my $errors, my $errors_end or die "cannot create a pipe: $!\n";
    my $process = fork // die "cannot create a process: $!\n";
    return ($process, $output, $errors) if $process != 0;
    POSIX::close(LOCK_DESCRIPTOR);
    POSIX::dup2(fileno $output_end, 1);
    POSIX::dup2(fileno $errors_end, 2);
    # The other variables of a script are out of date here.
    %ENV = ((map { ($_ => $ENV{$_} // '') } qw(PATH HOME LANG KOI_CLUSTER KOI_NODE KOI_SERVICE)), %$variables);
    no warnings 'exec';
    exec {$program} $program, @arguments if setpgrp(0, $group) && chdir '/';
    syswrite $errors_end, "it cannot be started ($!): check its first line, and run chmod +x on it";
    POSIX::_exit(126);
}

# Adds what the open pipes have to their texts, and tells whether they had anything.
sub read_pipes {
    my ($wait, @pipes) = @_;
    my @open = grep { !$_->{has_ended} } @pipes;
    my $ready = '';
    vec($ready, fileno $_->{handle}, 1) = 1 for @open;
    return 0 if select($ready, undef, undef, $wait / 1000) <= 0;
    for my $pipe (grep { vec $ready, fileno $_->{handle}, 1 } @open) {
        $pipe->{has_ended} = !sysread $pipe->{handle}, $pipe->{text}, OUTPUT_MAX, length $pipe->{text};
        $pipe->{text} = substr $pipe->{text}, -OUTPUT_MAX if length $pipe->{text} > OUTPUT_MAX;
    }
    return 1;
}

# The end of a program's text, as one harmless line without the secrets that it was given.
sub printable {
    my ($text, $variables) = @_;
    for my $name (grep { /TOKEN|SECRET|PASS|KEY/i && $variables->{$_} ne '' } keys %$variables) {
        $text =~ s/\Q$variables->{$name}\E/[$name]/g;
    }
    $text = join ' ', split ' ', $text =~ tr/\t\n\r -~/?/cr;
    return length $text > TEXT_MAX ? '...' . substr $text, -TEXT_MAX : $text;
}

# Runs the program, and returns its output. Dies with a sentence if it fails. As soon as `$may_continue` returns false,
# the program is killed, and the job ends.
sub call_provider {
    my ($may_continue, $action, $address) = @_;
    require_of_root($program);
    my %variables = read_environment();
    my ($group, $lifeline) = start_group();
    exit 0 if !$may_continue->();
    my ($process, @handles) = start_program($group, \%variables, $action, $address);
    my @pipes = map { +{ handle => $_, text => '' } } @handles;
    my ($deadline, $status) = (now() + $timeout);
    while (!defined $status && now() < $deadline && $may_continue->()) {
        read_pipes(CALL_TICK, @pipes);
        $status = $? if waitpid($process, POSIX::WNOHANG()) > 0;
    }
    kill_call($$) if !defined $status;
    kill KILL => -$group, defined $status ? () : $process;
    waitpid $_, 0 for $group, $process;
    exit 0 if !$may_continue->();
    read_pipes(0, @pipes);
    my ($output, $errors) = map { printable($_->{text}, \%variables) } @pipes;
    return $output if defined $status && $status == 0;
    my $end = !defined $status ? 'did not finish within provider-timeout (' . $timeout / 1000 . ' s)'
        : $status & 127 ? 'was killed by signal ' . ($status & 127)
        : 'failed with exit code ' . ($status >> 8);
    die join(': ', "`$program $action $address` $end", $errors || $output || ()) . "\n";
}

# Calls a function with each address, even if it dies for one. Returns the different reasons in one line.
sub failures_of {
    my ($function, @addresses) = @_;
    my %seen;
    return join '; ', grep { !$seen{$_}++ } map { eval { $function->($_); 1 } ? () : $@ =~ s/\n\z//r } @addresses;
}

1;
