// The kinds of steps that change the hosts of a cluster, and what an executor must be able to do for them.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { JoiningRequest, PackageSets } from '@koi/lib/services/joining-request';
import type { GeneralOptions } from '@koi/lib/terminal/terminal';
import type { Order } from '../own-host/admin-orders.ts';
import type { ServiceTree } from '../own-host/service-tree.ts';
import type { WantedTimes } from '../own-host/wanted-times.ts';
import type { ResolvedNode, WantedNode } from '../pki/node-address.ts';
import type { FilesTransfer } from './application-files.ts';
import type { CertificateAction } from './certificate-lines.ts';
import type { ChangeNote } from './change-note.ts';
import type { ElectorList, Member } from './cluster-survey.ts';
import type { Facts } from './host-facts.ts';
import type { Requester } from './host-request.ts';
import type { StepOf } from './setup-steps.ts';
import type { Host, ShellResult } from './shell-host.ts';
import type { VolumeWork } from './volume-request.ts';

export type Daemon = 'elector' | 'runner';

export type PackageFormat = '.deb' | '.rpm' | '.tar.gz';

/** `planned`: other hosts may still lack their marks. `due`: all have had one. */
export type RebootMark = 'planned' | 'due';

type Names = readonly string[];

/** `host`: where the work is done. */
type On<Kind extends string, Fields = unknown> = Readonly<{ kind: Kind; host: Host } & Fields>;

type InstallAction =
  | On<'require-koi'>
  | On<'install-rsync'>
  /** Does nothing if the host lacks the unit. */
  | On<'disable-unit', { unit: string }>
  | On<'install', { file: string; format: PackageFormat }>
  /** Lets ssh ask the person whether the host's key is right. */
  | On<'learn-key'>
  | On<'create-cluster', { cluster: string | undefined; nodes: readonly WantedNode[] }>
  /** Does nothing if the host has its files. */
  | On<'copy-first-bundle', { from: Host }>
  /** `input`: the webhook's URL or the program's path. It goes to the standard input, since it may be a secret. */
  | On<'write-notify', { receiver: 'webhook' | 'program' | 'none'; input: string }>
  /** `input`: the settings as JSON. The daemons in `restarts` restart, and the others reload. */
  | On<'write-settings', { input: string; restarts: readonly Daemon[] }>
  | On<'test-notify'>
  | On<'show-cluster'>;

type ServiceAction =
  | On<'write-without', { services: Names }>
  /** `model`: the HTTP address of another host, or an earlier one of this host. */
  | On<'write-listen', { model: string }>
  /** `keepsFiles`: it only checks that the host has what the primary's configuration needs. */
  | On<'configure-standby', { from: Host; service: string; keepsFiles: boolean }>
  /** A failure is only a note, since the server may be stopped. */
  | On<'drop-slots', { name: string }>
  | On<'remove-upload', { directory: string }>
  | On<'copy-passwords', { from: Host; files: Names }>
  /** `file`: below /etc/koi. Nothing happens if the host has it, or if `from` does not. */
  | On<'copy-program', { from: Host; file: string }>
  | On<'stage-services', { from: Host; directory: string; skipped: Names; stage: string }>
  /** `folders`: the directories of local agents on `from`. */
  | On<'stage-agents', { from: Host; folders: Names; stage: string }>
  /** `agents`: their stage, if local agents have come with the services. */
  | On<'check-services', { stage: string; agents: string | undefined }>
  | On<'take-agents'>
  | On<'take-services', { skipped: Names; deletes: boolean }>
  /** Notes on the host that the services with this digest have yet to prove that they work there. */
  | On<'begin-watch', { note: string }>
  | On<'end-watch'>
  /** Notes on the host that `copy-config` is under way, so that `status` can name it. */
  | On<'begin-config', { service: string }>
  | On<'end-config', { service: string }>;

type ListAction =
  | On<'write-note', { note: ChangeNote }>
  | On<'remove-note'>
  | On<'write-electors', { list: ElectorList }>
  /** Changes nothing. It prints the keys that `write-times` would remove. */
  | On<'check-times', { wanted: WantedTimes }>
  | On<'write-times', { wanted: WantedTimes }>
  /** Changes the record of a stopped elector (P12). */
  | On<'continue-with', { survivors: Names }>
  /** Disables the elector, and removes its record. */
  | On<'remove-vote', { record: string }>
  /**
   * Like `remove-vote`, but also deletes the host's key and certificates, and renames its koi.yaml to koi.yaml.removed.
   * `withAuthority`: it deletes the CA's directory too.
   */
  | On<'dismiss', { record: string; withAuthority: boolean }>;

/** `device`: undefined for no watchdog. */
type WatchdogAction =
  /** Changes nothing. It fails if `write-watchdog` would. */
  | On<'check-watchdog', { device: string | undefined }>
  | On<'write-watchdog', { device: string | undefined }>
  /** Gives a new host a watchdog that works there, or else none, and prints which. */
  | On<'fit-watchdog'>;

type DaemonAction =
  /** Starts them now, unless they run, and at each boot. */
  | On<'enable', { daemons: readonly Daemon[] }>
  | On<'disable', { daemon: Daemon }>
  | On<'restart', { daemon: Daemon }>
  /** Does nothing if the daemon does not run. */
  | On<'try-restart', { daemon: Daemon }>
  | On<'enable-and-restart-elector'>
  | On<'stop-elector'>
  | On<'mark-for-reboot', { mark: RebootMark }>
  | On<'reboot'>;

type ReportAction =
  | On<'collect', { folder: string; since: string }>
  | Readonly<{ kind: 'write-archive'; file: string; folder: string; name: string }>;

/** The actions that shell-lines.ts turns into shell commands. */
export type ShellAction =
  | InstallAction
  | CertificateAction
  | ServiceAction
  | ListAction
  | WatchdogAction
  | DaemonAction
  | ReportAction;

export type Action = ShellAction | (Order & { readonly host: Host });

/** Waits until the verdict is as good as `before` again, after a change on `name`. Fails if it stays worse. */
export type VerdictWait = On<
  'await-verdict',
  {
    before: Cluster;
    name: string;
    tried?: {
      /** The changed services, and the hosts that have them by now. They may have no new fault there. */
      readonly services: Names;
      readonly hosts: Names;
      /** The hosts at which an earlier command has stopped. No service may have a new fault there. */
      readonly resumed: Names;
      /** What was wrong before the change first reached these hosts, as `faultOf` names it. */
      readonly olderFaults: Names;
    };
    /** The change removes a service, which may make the verdict worse on purpose. */
    mayWorsen?: boolean;
    /** After an upgrade: a worse verdict is accepted if all services work, since the new version may check more. */
    acceptsNewChecks?: boolean;
  }
>;

/** Waits for a state in the leader's view, which is fetched from `host`. */
export type ClusterWait =
  | VerdictWait
  | On<'await-list', { list: ElectorList; voters: Names }>
  | On<'await-votes', { voters: Names }>
  /** Waits until these runners are heard and, if the cluster is in maintenance, have confirmed that in all groups. */
  | On<'await-maintenance', { runners: Names }>
  /** Waits until the master of each group that has one is heard. */
  | On<'await-holders'>
  | On<'await-newcomer', { name: string; runsServices: boolean }>
  /** Waits for the results of the checks on the new host `name`. Fails if one of them keeps koi from being READY. */
  | On<'await-checks', { name: string }>
  /** Waits until the runner `name` reports that this watchdog works, or without `device` that it has none. */
  | On<'await-watchdog', { name: string; device: string | undefined }>
  | On<'await-unneeded', { name: string }>
  /** Fails if a check then forbids the restart of the host `rebooting`. */
  | On<'await-all-ready', { names: Names; rebooting?: string | undefined; isStillMaster?: boolean }>
  /** Watches the host `name` for a moment, and fails if one of its services fails. */
  | On<'await-calm', { name: string }>
  /** Fails if a pooler does not run on one of these hosts. Its service never fails for that. */
  | On<'await-poolers', { names: Names }>;

export type Wait =
  | ClusterWait
  | On<'await-charter'>
  | On<'await-boot'>
  /**
   * Waits for masters. If a group lacks one, it accepts the loss of data, or confirms that a lost master is down.
   * `runners`: the surviving ones.
   */
  | On<'await-masters', { lost: Names; runners: Names }>;

/** A test of the electors' ports between the new hosts and all others. */
export interface PortsWork {
  readonly kind: 'try-ports';
  readonly newcomers: readonly (Host & { readonly facts: Facts })[];
  readonly members: readonly Member[];
  /** The elector list. Absent: the list that the first newcomer has by then. */
  readonly list?: ElectorList;
}

/** Checks a new host's databases, and installs packages. */
export type JoiningWork = On<'prepare-host', { body: JoiningRequest }>;

export type ApplicationWork = { readonly kind: 'copy-application' } & FilesTransfer;

export type HostWork = Action | Wait | PortsWork | JoiningWork | ApplicationWork | VolumeWork;

export type Step = StepOf<HostWork>;

/** The versions of a host's installed packages, by name. */
export interface HostPackages {
  readonly manager: PackageSets['manager'];
  readonly versions: ReadonlyMap<string, string>;
}

/** The only way from a command to the hosts. */
export interface Executor extends Requester {
  /** Runs the shell command of an action. */
  act(action: ShellAction): Promise<ShellResult>;
  /** Gives each node an address. */
  resolve(nodes: readonly WantedNode[]): Promise<readonly ResolvedNode[]>;
  /** Whether a host can look up a name. */
  knowsName(host: Host, name: string): Promise<boolean>;
  /** `login`: the address on which the host receives ssh. Empty: unknown. `own`: all of its addresses. */
  addresses(host: Host): Promise<{ readonly login: string; readonly own: Names }>;
  /**
   * Returns whether the host is a virtual machine, and whether its koi.yaml has the key `timing`, even if the file is
   * not complete yet.
   */
  machine(host: Host): Promise<{ readonly isVirtual: boolean; readonly hasTiming: boolean }>;
  /** Lists a host's packages. This works without koi on that host. */
  packages(host: Host): Promise<HostPackages>;
  /** The cluster for people or as JSON, with the exit code of `koi-admin get-cluster --check`. */
  status(host: Host, format: GeneralOptions['output']): Promise<ShellResult>;
  /** The live services of a host, or those in another directory there, without their secrets. */
  download(host: Host, directory?: string): Promise<ServiceTree>;
  /** Those of these systemd units that a host lacks. This works without koi on that host. */
  missingUnits(host: Host, units: Names): Promise<Names>;
  /** Holds the lock of `apply` on a host until it is disposed of, or this process ends. Undefined: another has it. */
  lock(host: Host): Promise<Disposable | undefined>;
  /** Writes services into the directory that `uploadDirectory` names. Nothing reads them there. */
  upload(host: Host, tree: ServiceTree, digest: string): Promise<void>;
  /** The names of the services in a directory. */
  services(host: Host, directory: string): Promise<Names>;
  /** The password files of those services, outside the directory. */
  passwords(host: Host, directory: string, skipped: Names): Promise<Names>;
  /** The directories of the local agents that those services name. */
  agents(host: Host, directory: string, skipped: Names): Promise<Names>;
  /** Returns a digest that changes with any file in these directories. */
  digest(host: Host, directories: Names): Promise<string>;
  /** Returns the note about copied services that have not been seen to work on a host yet. Empty: there are none. */
  unwatched(host: Host): Promise<string>;
  /** The certificates that the CA on a host has made for `name`, the latest first. Empty: there is none. */
  issued(host: Host, name: string): Promise<string>;
  hasCharter(host: Host): Promise<boolean>;
  /** Whether the host answers, and has booted since it was marked as due. */
  hasBooted(host: Host): Promise<boolean>;
}
