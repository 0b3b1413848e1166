// Which PostgreSQL service an upgrade is about, if the cluster has several.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Stage, Upgrade, UpgradeFacts } from '@koi/lib/services/major-upgrade';
import { digestOf } from '@koi/lib/settings/setting-digests';
import { Failure } from '@koi/lib/terminal/command-failure';
import test from 'ava';
import { chooseService } from './service-choice.ts';

const LAYOUT = { data: '/d', configuration: '/c', rules: '/r', bin: '/b', version: 17 };
const MOVE = { old: LAYOUT, next: LAYOUT, oldSettings: {}, nextSettings: {} };

function upgradeOfShop(stage: Stage): Upgrade {
  const hosts = { primary: 'a', wayBack: 'b', inSync: [], moves: { a: MOVE, b: MOVE } };
  return { number: 1, stage, version: 18, service: 'shop', ...hosts };
}

const BOTH: UpgradeFacts = {
  services: [{ service: 'shop' }, { service: 'wiki' }],
};

/** Returns the choice, or the refusal with its hints. Both runners have reported `reported`. */
function choice(
  named: string | undefined,
  answers: { a: UpgradeFacts; b?: UpgradeFacts },
  reported: readonly string[] = ['shop', 'wiki'],
) {
  const services = reported.map((name) => ({ name, digests: `agent=${digestOf('postgresql')}` }));
  const runners = ['a', 'b'].map((name) => ({ name, services }));
  const facts = new Map(Object.entries(answers));
  const stored = new Map([...facts].map(([name, { upgrade }]) => [name, upgrade]));
  const absent = new Map(answers.b ? [] : [['b', 'cannot log in to b']]);
  try {
    return chooseService(named, create(ClusterSchema, { runners }), { facts, stored, absent });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return [error.message, ...error.hints].join('\n');
  }
}

const WIKI = { service: 'wiki', isOneOfSeveral: true };

test('the only service needs no name', (t) => {
  const answers = { a: { services: [{ service: 'shop' }] } };
  t.deepEqual(choice(undefined, answers, ['shop']), { service: 'shop', isOneOfSeveral: false });
});

test('of several services the command takes the named one, and never guesses', (t) => {
  const answers = { a: BOTH, b: BOTH };
  t.deepEqual(choice('wiki', answers), WIKI);
  t.regex(`${choice(undefined, answers, [])}`, /several .*: shop, wiki\nname one with --service$/);
  t.regex(`${choice('blog', answers)}`, /no host has .* blog\nchoose one of: shop, wiki$/);
});

test('the upgrade of one service must have ended on all its hosts before that of another', (t) => {
  const at = (stage: Stage) => ({ ...BOTH, upgrade: upgradeOfShop(stage) });
  const unfinished = { a: at('upgraded'), b: at('upgraded') };
  t.regex(
    `${choice('wiki', unfinished)}`,
    /`koi-setup upgrade-postgresql 18 --service shop --finish`$/,
  );
  t.regex(`${choice(undefined, unfinished)}`, /the upgrade of shop has not finished$/);
  t.like(choice('shop', unfinished), { service: 'shop' });
  t.regex(`${choice('wiki', { a: at('gone-back'), b: at('open') })}`, /has not finished/);
  t.regex(`${choice('wiki', { a: at('gone-back') })}`, /b may not know that the upgrade/);
  t.deepEqual(choice('wiki', { a: at('finished'), b: at('finished') }), WIKI);
});
