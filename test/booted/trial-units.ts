// Adds typical systemd units to a guest: services that end in good and bad ways, and services with init scripts.
import type { Guest } from './guest.ts';

/** systemd would restart each of them, and each leaves a mark when it is stopped. */
const UNITS: Readonly<Record<string, string>> = {
  web: 'ExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c "echo web stops >>/root/log"',
  base: 'ExecStart=/bin/sleep infinity',
  forced: 'ExecStart=/bin/sleep infinity\nRestartForceExitStatus=SIGKILL',
  stubborn: `KillMode=process\nExecStart=/bin/sh -c "trap '' TERM; sleep 1000 & while :; do sleep 1; done"`,
  late:
    'Type=notify\nNotifyAccess=all\nExecStart=/bin/sh -c "sleep 2; systemd-notify --ready; sleep 1000"\n' +
    'ExecStop=/bin/sleep 2',
  // Its main process may die while another one, which ignores SIGTERM, continues.
  parent: `RemainAfterExit=yes\nExecStart=/bin/sh -c "(trap '' TERM; exec sleep 1001) & exec sleep 1002"`,
  puller: 'ExecStart=/bin/sleep infinity\n[Unit]\nWants=web.service\n[Service]',
  // Its process moves to a login session, as with su.
  moved:
    'Type=forking\nPIDFile=/run/moved.pid\nExecStart=/bin/sh -c "systemd-run --scope --unit=login ' +
    "sh -c 'echo $$$$ >/run/moved.pid; exec sleep 1003' & " +
    'until [ -s /run/moved.pid ]; do sleep 0.1; done"',
  looping: 'ExecStart=/bin/false\nRestartSec=600',
  broken: 'ExecStart=/bin/false\nType=notify',
  short: 'Type=oneshot\nExecStart=/bin/true',
};

/** As in commercial software: no pid file, and a stop command that does not wait for the end. */
const INIT_SCRIPT = `#!/bin/sh
### BEGIN INIT INFO
# Provides: NAME
# Required-Start:
# Required-Stop:
# Default-Start: 2 3 4 5
# Default-Stop: 0 1 6
### END INIT INFO
case $1 in
  start) START ;;
  stop) [ NAME != daemon ] || kill $(cat /run/daemon.pid) ;;
esac
exit 0
`;

const DAEMON = `#!/bin/bash
trap 'sleep 1; echo saved >>/root/saved; exit' TERM
echo $$ >/run/daemon.pid
while :; do sleep 0.1; done
`;

/** The start commands of the init scripts. */
const INIT_SCRIPTS: Readonly<Record<string, string>> = {
  daemon: 'setsid /root/daemon >/dev/null 2>&1 &',
  // Like a firewall script, it leaves no process.
  rules: 'true',
};

export async function addUnits(guest: Guest): Promise<void> {
  const write = async (file: string, text: string) =>
    await guest.type(`cat >${file} <<'END'\n${text}END`);
  for (const [name, text] of Object.entries(UNITS)) {
    const unit = `[Service]\n${text}\nRestart=always\n[Install]\nWantedBy=multi-user.target\n`;
    const lines = name === 'short' ? unit.replace('Restart=always\n', '') : unit;
    await write(`/etc/systemd/system/${name}.service`, lines);
  }
  await write('/root/daemon', DAEMON);
  for (const [name, start] of Object.entries(INIT_SCRIPTS)) {
    const script = INIT_SCRIPT.replaceAll('NAME', name).replace('START', start);
    await write(`/etc/init.d/${name}`, script);
  }
  await guest.type('chmod +x /root/daemon /etc/init.d/*; systemctl daemon-reload');
}

/** The init script ends before its daemon has started. */
export async function untilDaemonRuns(guest: Guest): Promise<void> {
  await guest.untilSucceeds('[ -s /run/daemon.pid ]');
}

export async function killDaemon(guest: Guest): Promise<void> {
  await untilDaemonRuns(guest);
  await guest.type('kill -KILL $(cat /run/daemon.pid) && rm /run/daemon.pid');
  await guest.untilSucceeds('systemctl show -P SubState daemon | grep -qxE "exited|dead"');
}
