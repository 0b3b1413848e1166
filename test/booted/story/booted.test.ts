// Tests on one set of booted hosts what protects data or keeps one master, and needs systemd, ssh or the package. It is
// one story: each chapter starts with the cluster that the one before has left.
import './new-hosts.ts';
import './started-programs.ts';
import './failing-hosts.ts';
import './replaced-hosts.ts';
