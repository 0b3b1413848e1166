// A user of MediaWiki who logs in once, edits and uploads through its API, and remembers what was confirmed.
import { writeFileSync } from 'node:fs';
import { quotePath } from '@koi/lib/base/quote-path';
import { until } from '@koi/lib/base/until.fixture';
import type { Guest } from './guest.ts';
import { SteadyWork } from './steady-work.ts';

const SITE = 'http://wiki.example.org';
const PASSWORD = 'a-long-test-password';

/** Makes a wiki on a host that has its packages. Only its job runner runs jobs. */
export const MAKE_WIKI = `set -e
mariadb -e "create database wiki; grant all on wiki.* to wiki@localhost identified by 'secret'"
php /var/lib/mediawiki/maintenance/run.php install --confpath /etc/mediawiki --server ${SITE} \\
  --scriptpath /mediawiki --dbname wiki --dbuser wiki --dbpass secret --pass ${PASSWORD} Wiki Admin
cat >>/etc/mediawiki/LocalSettings.php <<'END'
$wgEnableUploads = true;
$wgFileExtensions[] = 'txt';
$wgJobRunRate = 0;
$wgSessionCacheType = CACHE_DB;
END
chown -R www-data: /var/cache/mediawiki /var/log/mediawiki
systemctl enable mediawiki-jobrunner
systemctl restart php8.4-fpm apache2 mediawiki-jobrunner`;

export class WikiEditor {
  /** The host or address to which the site's name leads. */
  server: string;
  /** The titles of the confirmed pages. */
  readonly edits: string[] = [];
  /** The content of each confirmed file, by its URL. */
  readonly uploads = new Map<string, string>();
  readonly #guest: Guest;
  readonly #work = new SteadyWork('editor.log', (number) => this.#contribute(`Note${number}`));
  #token = '';

  constructor(guest: Guest, server: string) {
    this.#guest = guest;
    this.server = server;
  }

  async logIn(): Promise<void> {
    const tokens = { action: 'query', meta: 'tokens', type: 'login|csrf' };
    const lgtoken = (await this.#ask(tokens)).query.tokens.logintoken;
    await this.#ask({ action: 'login', lgname: 'Admin', lgpassword: PASSWORD, lgtoken });
    this.#token = (await this.#ask({ ...tokens, assert: 'user' })).query.tokens.csrftoken;
  }

  start(): void {
    this.#work.start();
  }

  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /** Waits until the wiki has confirmed an edit and an upload that began after this call. */
  async untilWorks(): Promise<void> {
    const wanted = this.uploads.size + 2;
    const what = 'the wiki confirms edits and uploads';
    await until(() => this.uploads.size >= wanted, { what, explain: () => this.#work.lastError });
  }

  /** The confirmed pages that the wiki lacks. */
  async lostEdits(): Promise<readonly string[]> {
    const lost = new Set(this.edits);
    const { query } = await this.#ask({ action: 'query', list: 'allpages', aplimit: 'max' });
    for (const { title } of query.allpages) lost.delete(title);
    return [...lost];
  }

  /** The confirmed files that a visitor does not get with their content. */
  async lostUploads(): Promise<readonly string[]> {
    const urls = [...this.uploads.keys()];
    // They would not fit into one command line.
    writeFileSync(this.#guest.path('/root/urls'), urls.map((url) => `url ${url}\n`).join(''));
    const served = (await this.#curl(['--write-out', '\\n', '--config', 'urls'])).split('\n');
    return urls.filter((url) => !served.includes(this.uploads.get(url) ?? url));
  }

  async #contribute(title: string): Promise<void> {
    const login = { assert: 'user', token: this.#token };
    const text = `This is ${title}.`;
    const filename = `${title}.txt`;
    const { edit } = await this.#ask({ action: 'edit', title, text, ...login });
    if (edit.result !== 'Success') throw new Error(JSON.stringify(edit));
    this.edits.push(title);
    const file = `${text};filename=${filename}`;
    const { upload } = await this.#ask({ action: 'upload', filename, file, ...login });
    if (upload.result !== 'Success') throw new Error(JSON.stringify(upload));
    this.uploads.set(upload.imageinfo.url, text);
  }

  async #ask(fields: Readonly<Record<string, string>>) {
    const form = Object.entries(fields).flatMap((field) => ['--form', field.join('=')]);
    // Only the login writes the cookies, so no error page can end the session.
    const cookies = ['--cookie', 'jar', ...(this.#token === '' ? ['--cookie-jar', 'jar'] : [])];
    const said = await this.#curl([...cookies, ...form, `${SITE}/mediawiki/api.php?format=json`]);
    if (!said.startsWith('{') || said.startsWith('{"error"')) throw new Error(said.slice(0, 500));
    return JSON.parse(said);
  }

  #curl(words: readonly string[]): Promise<string> {
    const options = `-sS --connect-timeout 3 --max-time 30 --connect-to ::${this.server}:`;
    return this.#guest.type(`curl ${options} ${words.map(quotePath).join(' ')}`);
  }
}
