// Types the guide to an application and its database with and without its optional steps, under a visitor. The
// application has to stay on host a. mediawiki.test.ts has the real one.
import { keepText } from '@koi/lib/base/kept-logs.fixture';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { MarkedPage } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { FILL, installLine, PASSWORD_FILE, startVisitor, visitsOf } from './tiny-wiki.ts';
import { trialPackage } from './trial-package.ts';
import { DESK, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const page = new MarkedPage('guides/application-and-database.md', PAIR);
const [INIT = '', DATABASE = '', ADDRESS = '', FILES = ''] = page
  .lines('data')
  .map(({ line }) => line);
const UNITS = page.line('units').replace('unit=apache2', `$& same.paths=${PASSWORD_FILE}`);
const COPY = 'koi-setup copy-config --yes';

const reaching = (port: number) => `timeout 10 bash -c '</dev/tcp/192.0.2.10/${port}'`;

class Site {
  readonly desk: Workstation;
  readonly #t: ExecutionContext;

  private constructor(t: ExecutionContext, desk: Workstation) {
    this.#t = t;
    this.desk = desk;
  }

  /** Boots the hosts, and puts the database under koi. `password`: the one that the wiki has on b. */
  static async open(t: ExecutionContext, password = 'right'): Promise<Site> {
    t.timeout(900_000);
    const packages = '--no-install-recommends mariadb-server mariadb-backup openssl rsync'.split(
      ' ',
    );
    const desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], packages, 'trixie');
    t.teardown(() => desk.guests.close());
    await desk.host('a').type(`${installLine('right')}\n${FILL}`);
    await desk.host('b').type(installLine(password));
    await startVisitor(desk.host(DESK));
    const site = new Site(t, desk);
    await site.type(`${INIT} --times patient`);
    await site.type(DATABASE);
    return site;
  }

  async attempt(line: string) {
    const said = await this.desk.attempt(line);
    keepText('adoption.log', `$ ${line}\n${said.out}${said.err}`);
    return said;
  }

  async type(line: string): Promise<string> {
    const { code, out, err } = await this.attempt(line);
    if (code !== 0) throw new Error(`${line}\n${out}${err}`);
    return out;
  }

  /** Waits for a further edit, and checks that a is master and has all that were confirmed. */
  async assertWorks(): Promise<readonly string[]> {
    const { guests } = this.desk;
    const { length } = await visitsOf(guests.guest(DESK));
    const visits = await guests.untilTrue('the visitor edits', async () => {
      const all = await visitsOf(guests.guest(DESK));
      return all.length > length && all.at(-1) !== 'error' ? all : undefined;
    });
    const stored = await guests.guest('a').type("mariadb -Ne 'select id from wiki.edit'");
    this.#t.deepEqual(
      new Set(visits).difference(new Set(['error', ...stored.split('\n')])),
      new Set(),
    );
    this.#t.is((await guests.membership()).master, 'a');
    return visits;
  }

  /** Types a line, and checks that the master has stayed. `restarts`: the visitor may get errors meanwhile. */
  async add(line: string, restarts = false): Promise<string> {
    const before = await this.assertWorks();
    const { epoch } = await this.desk.guests.membership();
    const said = await this.type(line);
    const visits = (await this.assertWorks()).slice(before.length);
    const errors = visits.filter((one) => one === 'error').length;
    this.#t.log(`${line.split('\n')[0]}: ${errors} of ${visits.length} visits failed`);
    this.#t.is((await this.desk.guests.membership()).epoch, epoch);
    if (!restarts) this.#t.is(errors, 0);
    return said;
  }

  async assertPrivate(): Promise<void> {
    this.#t.like(await this.desk.attempt(reaching(80)), { code: 0 });
    this.#t.regex((await this.desk.attempt(reaching(3306))).err, /refused/);
  }

  async promote(host: string): Promise<void> {
    await this.desk.host('c').type(`koi-admin promote ${host} --wait`);
  }
}

here(
  'with all steps, the wiki stays on a, and its only right file is never replaced',
  async (t) => {
    const site = await Site.open(t);
    t.regex(await site.add(ADDRESS), /^READY/m);
    await site.add(FILES);
    t.regex(await site.add(UNITS, true), /^READY/m);
    await site.assertPrivate();

    const [a, c] = [site.desk.host('a'), site.desk.host('c')];
    await a.type(`echo '# only on a' >>${PASSWORD_FILE} && koi-admin reconfigure --all`);
    await c.untilSucceeds(
      `koi-admin get-cluster --check | grep -q 'READY.*${PASSWORD_FILE}'`,
      1_000,
    );
    await site.promote('b');
    await site.assertPrivate();
    t.regex((await site.attempt(COPY)).err, /on b differed from a when b took over/);
    await c.untilSucceeds(
      "koi-admin get-cluster --check | grep -q 'READY.*may be the wrong'",
      1_000,
    );
    await site.promote('a');
    await site.type(COPY);
    await site.desk.typeOnPair(`grep 'only on a' ${PASSWORD_FILE}`);

    // koi now restarts the web server again and again, and has no result of its check meanwhile.
    await a.type(`echo MYSQL_PWD=wrong >${PASSWORD_FILE}`);
    await c.untilSucceeds('koi-admin get-cluster --check | grep -q ^DOWN', 500);
    for (let count = 0; count < 3; count += 1) {
      await c.attempt('koi-admin restart-service apache2 --no-wait');
      t.regex((await site.attempt(COPY)).err, /is not working|has not passed its checks/);
    }
    await site.desk.host('b').type(`grep right ${PASSWORD_FILE}`);
  },
);

here('without files and for-databases it stays too, even after an early switchover', async (t) => {
  const site = await Site.open(t, 'unknown');
  t.regex(await site.add(ADDRESS.replace(' for-databases=false', '')), /a web server runs on a/);
  const a = site.desk.host('a');
  const server = await a.property('apache2', 'MainPID');
  await site.promote('b');
  const { err } = await site.attempt(`${UNITS} --timeout 20s`);
  t.regex(err, /still runs on a.*koi-admin promote a --wait/);
  t.is(await a.property('apache2', 'MainPID'), server);
  await site.promote('a');
  await site.add(UNITS, true);
  await site.type(COPY);
  t.is(await site.desk.untilReady(), 'a');
  await site.assertPrivate();
});
