// Booted hosts as a company has them: only a user with sudo can log in, and only from a workstation. That has
// koi's package, and the hosts have nothing of koi yet.

import { quotePath } from '@koi/lib/base/quote-path';
import type { Duration } from '@koi/lib/base/time';
import {
  MarkedPage,
  type TypedLine,
  WORKSTATION,
  withoutQuestion,
} from '../static/man/marked-page.ts';
import { chosenDebian } from './debian-release.ts';
import type { Guest, Spoken } from './guest.ts';
import { GuestCluster } from './guest-cluster.ts';
import { archiveLine, fetchPackages } from './guest-packages.ts';

/** The workstation's name among the guests. */
export const DESK = 'desk';

/** The hosts with services in the guides. c is the witness. */
export const PAIR = ['a', 'b'];

export function otherThan(host: string): string {
  return host === 'a' ? 'b' : 'a';
}

const USER = 'ops';

/** add-service installs packages and copies a database. */
const COMMAND_MAX: Duration = 600_000;

const HOME = `/home/${USER}`;

/** The user takes over root's key, and what root knows about the hosts' keys. */
const ADD_USER = `useradd -m -s /bin/bash ${USER} &&
  mv /root/.ssh /root/*.deb ${HOME} && chown -R ${USER}: ${HOME}`;

const ON_HOST = `rm ${HOME}/.ssh/id_ed25519* ${HOME}/*.deb && apt-get install -y sudo &&
  echo '${USER} ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/${USER} &&
  echo 'PermitRootLogin no' >/etc/ssh/sshd_config.d/no-root.conf && systemctl reload ssh`;

const ON_DESK = `apt-get install -y ${HOME}/koi.deb`;

/** A host's name as a word of a command in the manual. */
const HOST_WORD = /(?<= )[a-e](?=[ ;]|$)/g;

export class Workstation {
  /** The hosts, and the workstation as `DESK`. */
  readonly guests: GuestCluster;

  private constructor(guests: GuestCluster) {
    this.guests = guests;
  }

  /** `packages`: those that the hosts can install afterwards. */
  static async open(
    deb: string,
    hosts: readonly string[],
    packages: readonly string[],
    debian = chosenDebian(),
  ): Promise<Workstation> {
    const guests = await GuestCluster.open(deb, [...hosts, DESK], debian);
    try {
      await fetchPackages(guests, 'sudo', ...packages);
      await guests.typeEverywhere(
        ({ name }) => `${ADD_USER} && ${name === DESK ? ON_DESK : ON_HOST}`,
      );
      return new Workstation(guests);
    } catch (error) {
      await guests.close();
      throw error;
    }
  }

  /** Replaces a host that is off with a bare Debian, which has the same name and login. */
  async reinstall(letter: string): Promise<void> {
    const host = this.host(letter);
    await this.guests.reinstall(host.name);
    await host.type(`${archiveLine(this.guests)} && ${ADD_USER} && ${ON_HOST}`);
  }

  /** The host that the manual calls by this letter. Its name may have a domain. */
  host(letter: string): Guest {
    const host = this.guests.others().find(({ name }) => name.split('.')[0] === letter);
    if (host === undefined) throw new Error(`there is no host ${letter}`);
    return host;
  }

  /** Types a line as the user, whose home directory has the package. Throws if it fails. */
  type(line: string): Promise<string> {
    return this.guests.guest(DESK).type(asUser(line), COMMAND_MAX);
  }

  /** Types a line that may fail. */
  attempt(line: string): Promise<Spoken> {
    return this.guests.guest(DESK).attempt(asUser(line), COMMAND_MAX);
  }

  /** Types a line as root on both hosts with services. */
  async typeOnPair(line: string): Promise<void> {
    await Promise.all(PAIR.map((host) => this.host(host).type(line)));
  }

  /** Types lines of the manual, one after the other. Returns the output of each. */
  async typeLines(lines: readonly TypedLine[]): Promise<readonly string[]> {
    const said: string[] = [];
    for (const { host, line } of lines) {
      if (host === WORKSTATION) {
        const named = line.replace(HOST_WORD, (letter) => this.host(letter).name);
        said.push(await this.type(withoutQuestion(named)));
      } else said.push(await this.host(host).type(line));
    }
    return said;
  }

  /**
   * Makes the cluster of the guide, with the times for busy hosts. `adapt` changes the lines for
   * other hosts than a, b and c.
   */
  async install(adapt = (lines: readonly TypedLine[]) => lines): Promise<void> {
    const lines = adapt(new MarkedPage('guides/install.md').lines('init'));
    await this.typeLines(
      lines.map(({ host, line }) => ({ host, line: `${line} --times virtual` })),
    );
    await this.guests.until('there is a master', ({ master }) => master !== '');
  }

  /** Waits until another host could take over. Returns the letter of the master. */
  async untilReady(): Promise<string> {
    const [host] = this.guests.running;
    if (host === undefined) throw new Error('all hosts are off');
    const said = await host.untilSucceeds('koi-admin get-cluster --check', 1_000);
    return /^READY: (\w)/.exec(said)?.[1] ?? '';
  }
}

function asUser(line: string): string {
  return `runuser --login ${USER} --command ${quotePath(line)}`;
}
