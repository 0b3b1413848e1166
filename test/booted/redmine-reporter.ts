// A user of Redmine who reports issues with attachments through its REST API, and remembers what was confirmed.
import { writeFileSync } from 'node:fs';
import { quotePath } from '@koi/lib/base/quote-path';
import { until } from '@koi/lib/base/until.fixture';
import type { Guest } from './guest.ts';
import { API_KEY, PROJECT, SITE_NAME } from './redmine-site.ts';
import { SteadyWork } from './steady-work.ts';

const SITE = `http://${SITE_NAME}`;

/** The most issues that Redmine lists at once. */
const PAGE_SIZE = 100;

export class RedmineReporter {
  /** The host or address to which the site's name leads. */
  server: string;
  /** The URL of each confirmed issue's attachment, by the issue's subject. */
  readonly issues = new Map<string, string>();
  readonly #guest: Guest;
  readonly #work = new SteadyWork('reporter.log', (number) => this.#report(`Issue${number}`));

  /** The guest needs curl. */
  constructor(guest: Guest, server: string) {
    this.#guest = guest;
    this.server = server;
  }

  start(): void {
    this.#work.start();
  }

  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /** Waits until Redmine has confirmed an issue that began after this call. */
  async untilWorks(): Promise<void> {
    const wanted = this.issues.size + 2;
    const what = 'Redmine confirms issues';
    await until(() => this.issues.size >= wanted, { what, explain: () => this.#work.lastError });
  }

  /** The subjects of the confirmed issues that the server lacks. */
  async lostIssues(): Promise<readonly string[]> {
    const lost = new Set(this.issues.keys());
    for (let offset = 0; ; offset += PAGE_SIZE) {
      const { issues } = await this.#ask(`issues.json?sort=id&limit=${PAGE_SIZE}&offset=${offset}`);
      for (const { subject } of issues) lost.delete(subject);
      if (issues.length < PAGE_SIZE) return [...lost];
    }
  }

  /** The subjects of the confirmed issues whose attachment a visitor does not get with its content. */
  async lostAttachments(): Promise<readonly string[]> {
    const issues = [...this.issues];
    if (issues.length === 0) return [];
    // They would not fit into one command line.
    writeFileSync(this.#guest.path('/root/urls'), issues.map(([, url]) => `url ${url}\n`).join(''));
    const served = (await this.#curl(['--write-out', '\\n', '--config', 'urls'])).split('\n');
    return issues.map(([subject]) => subject).filter((one) => !served.includes(contentOf(one)));
  }

  async #report(subject: string): Promise<void> {
    const filename = `${subject}.txt`;
    const file = [
      '--header',
      'Content-Type: application/octet-stream',
      '--data',
      contentOf(subject),
    ];
    const { upload } = await this.#ask(`uploads.json?filename=${filename}`, file);
    const issue = { project_id: PROJECT, subject, uploads: [{ token: upload.token, filename }] };
    await this.#ask('issues.json', ['--json', JSON.stringify({ issue })]);
    this.issues.set(subject, `${SITE}/attachments/download/${upload.id}/${filename}`);
  }

  async #ask(path: string, words: readonly string[] = []) {
    return JSON.parse(await this.#curl(['--fail', ...words, `${SITE}/${path}`]));
  }

  #curl(words: readonly string[]): Promise<string> {
    const options = `-sS --connect-timeout 3 --max-time 60 --connect-to ::${this.server}:`;
    const all = ['--header', `X-Redmine-API-Key: ${API_KEY}`, ...words];
    return this.#guest.type(`curl ${options} ${all.map(quotePath).join(' ')}`);
  }
}

/** Each differs, because Redmine keeps only one file for equal attachments. */
function contentOf(subject: string): string {
  return `This belongs to ${subject}.`;
}
