# A watchdog device of Linux, for koi-watchdog. Each method dies with a sentence that has the cause and the remedy.
package Device;
use strict;
use warnings;
use Cwd qw(realpath);
use Errno qw(EBUSY EPIPE);
use Fcntl qw(F_SETFL O_NONBLOCK O_WRONLY);

# From linux/watchdog.h.
my ($SET_OPTIONS, $KEEP_ALIVE, $SET_TIMEOUT) = (0x80045704, 0x80045705, 0xc0045706);
my ($DISABLE, $ENABLE) = (1, 2);

# In seconds. Every device should be able to count this far.
my $TIMEOUT_MAX = 30;
my $CLASS = '/sys/class/watchdog';
# Well above the highest number that Linux gives to a watchdog.
my $NUMBER_MAX = 127;
my $SOFTDOG = 'Software Watchdog';

sub attribute {
    my ($node, $name) = @_;
    open(my $file, '<', "$CLASS/$node/$name") or return '';
    return (<$file> // '') =~ s/\n//r;
}

sub identity_of {
    my ($node) = @_;
    return attribute($node, 'identity') =~ s/^\s+|\s+$//gr;
}

sub nodes_with {
    my ($identity) = @_;
    return grep { identity_of($_) eq $identity } map { "watchdog$_" } 0 .. $NUMBER_MAX;
}

sub find_softdog {
    my ($node) = nodes_with($SOFTDOG);
    return $node;
}

# Returns the contents of the kernel's log buffer, or nothing if it cannot be read.
sub kernel_log {
    open(my $log, '<', '/dev/kmsg') or return '';
    fcntl($log, F_SETFL, O_NONBLOCK) or return '';
    my $text = '';
    # Each read returns one record. EPIPE: the next one was overwritten meanwhile.
    1 while sysread($log, $text, 8192, length $text) // $! == EPIPE;
    return $text;
}

# The kernel's command line, and the options for modprobe.
sub module_options {
    my $text = '';
    for my $path ('/proc/cmdline', glob '{/lib,/usr/local/lib,/run,/etc}/modprobe.d/*.conf') {
        open(my $file, '<', $path) or next;
        $text .= join('', <$file>, "\n");
    }
    return $text;
}

# Whether softdog would only log a timeout instead of resetting the host. /sys does not show that parameter, but softdog
# logs it when it is loaded. If that line is gone, the configuration is the best evidence. This starts no program,
# because the watchdog's timer may be running.
sub is_softdog_harmless {
    my @logged = kernel_log() =~ /softdog: .*initialized\. soft_noboot=(-?\d+)/g;
    return $logged[-1] != 0 if @logged;
    return module_options() =~ /^[^#\n]*(?:\bsoftdog\.|\boptions\s+softdog\s(?:[^#\n]*\s)?)soft[_-]noboot=0*[1-9]/m;
}

# The kernel's name of a device, such as watchdog0. Its number depends on the order in which drivers load.
sub node_of {
    my ($name) = @_;
    if ($name eq 'softdog') {
        my $complaint = find_softdog() ? '' : `modprobe softdog 2>&1` // "modprobe: $!";
        my $cause = $complaint =~ s/\s+$//r || "$CLASS does not show it";
        return find_softdog() // die "this host has no softdog ($cause): it needs kmod, the modules of the running kernel, " .
            "and CONFIG_WATCHDOG_SYSFS. A container has no watchdog\n";
    }
    if (my ($identity) = $name =~ /^identity:(.+)$/) {
        my @nodes = nodes_with($identity);
        die qq(this host has no watchdog called "$identity": load its driver, or use softdog\n) if !@nodes;
        die qq(@{[join ' and ', @nodes]} are all called "$identity": name one by its path, or use softdog\n) if @nodes > 1;
        return $nodes[0];
    }
    my $path = realpath($name) // $name;
    return 'watchdog0' if $path eq '/dev/watchdog';
    my ($node) = $path =~ m{^/dev/(watchdog\d+)$} or die "$name is not a watchdog: name one such as /dev/watchdog0, or softdog\n";
    return $node;
}

# For a device that is given by its path, returns a name that survives a reboot. Empty if there is no unique one.
sub lasting_name {
    my ($name, $identity) = @_;
    return '' if $name !~ m{^/};
    return 'softdog' if $identity eq $SOFTDOG;
    return $identity =~ /^[ -~]{1,32}$/ && nodes_with($identity) == 1 ? "identity:$identity" : '';
}

# Opens a device, and stops its timer. The kernel lets only one process have it.
sub take {
    my ($class, $name) = @_;
    my $node = node_of($name);
    my $path = "/dev/$node";
    my $identity = identity_of($node);
    die "this host has no $path: load its driver, or use softdog. A container has no watchdog\n" if $identity eq '';
    die "$path is an iTCO_wdt, which on many boards resets only after twice its timeout: use softdog\n" if $identity eq 'iTCO_wdt';
    # Opening starts the timer, so this must be known before.
    die "$path cannot be stopped once it runs, and would reset a standby: load its driver with nowayout=0, or use softdog\n"
        if attribute($node, 'nowayout') ne '0';
    die "softdog has soft_noboot=1, and would reset nothing: remove that option from /etc/modprobe.d or the kernel's " .
        "command line, and run `rmmod softdog` or reboot\n" if $identity eq $SOFTDOG && is_softdog_harmless();
    my $lasting = lasting_name($name, $identity);
    my $file;
    if (!sysopen($file, $path, O_WRONLY)) {
        die "$path cannot be opened: $!. koi-runner needs root for it, and a container has no watchdog\n" if $! != EBUSY;
        die "another program is using $path, such as systemd with RuntimeWatchdogSec=: " .
            "use another device, or make that program release it\n";
    }
    my $self = bless { file => $file, path => $path, identity => $identity, lasting => $lasting, seconds => 0 }, $class;
    $self->stop;
    # Some devices count in larger steps, and round a timeout up.
    $self->{timeouts} = [grep { $self->set_timeout($_) } 1 .. $TIMEOUT_MAX];
    $self->{shortest} = $self->{timeouts}[0] or die "$path supports no timeout of $TIMEOUT_MAX s or less: use softdog\n";
    $self->stop;
    return $self;
}

# Whether the device has taken exactly this timeout.
sub set_timeout {
    my ($self, $seconds) = @_;
    ioctl($self->{file}, $SET_TIMEOUT, my $value = pack('i', $seconds)) or return 0;
    return ($self->{seconds} = unpack('i', $value)) == $seconds;
}

sub set_option {
    my ($self, $option, $verb) = @_;
    ioctl($self->{file}, $SET_OPTIONS, my $value = pack('i', $option)) or die "$self->{path} cannot be $verb: $!. Use softdog\n";
}

# The longest timeout in seconds that ends within some milliseconds, or else the shortest one.
sub timeout_within {
    my ($self, $time) = @_;
    return (grep { 1000 * $_ <= $time } @{ $self->{timeouts} })[-1] // $self->{shortest};
}

# Restarts the timer.
sub feed {
    my ($self, $seconds) = @_;
    $self->{seconds} == $seconds or $self->set_timeout($seconds)
        or die "$self->{path} refuses a timeout of $seconds s: use softdog\n";
    $self->set_option($ENABLE, 'started') if !$self->{runs};
    $self->{runs} = 1;
    ioctl($self->{file}, $KEEP_ALIVE, 0) or die "$self->{path} cannot be fed: $!. Use softdog\n";
}

sub stop {
    my ($self) = @_;
    $self->set_option($DISABLE, 'stopped');
    # Some devices cannot really stop: the kernel feeds them, and should have time for that.
    $self->set_timeout($self->{timeouts}[-1]) if $self->{timeouts};
    $self->{runs} = 0;
}

1;
