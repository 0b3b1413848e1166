// Who may import what. `npm run lint:imports` checks it with dependency-cruiser.

/** The directories of each package. A file may import from its own directory and from those before it. */
const DIRECTORY_ORDER = {
  'lib/src': [
    'base',
    'loop',
    'log',
    'config',
    'settings',
    'services',
    'installation',
    'terminal',
    'tls',
    'rpc',
    'server',
    'daemon',
    'protocol',
  ],
  'services/elector/src': [
    'core/facts',
    'core/leadership',
    'core/choice',
    'core/timeline',
    'core/mastership',
    'core/views',
    'core',
    'forecast',
    'io/wire',
    'io/peers',
    'io/admin',
    'io/http',
    'io/notify',
    'io',
  ],
  'services/runner/src': [
    'core/facts',
    'core/service',
    'core/lease',
    'core/lost-lease',
    'core/report',
    'core',
    'io/process',
    'io/reports',
    'io/resident',
    'io/script',
    'io/lost-lease',
    'io/clients',
    'io/installation',
    'io',
    'trial',
  ],
  'services/agent/src': [
    'core/facts',
    'core/stored',
    'core/rules',
    'core',
    'core/loop',
    'core/synchronous/facts',
    'core/synchronous/rules',
    'core/synchronous',
    'io',
    'configuration/core',
    'configuration',
    'release',
    'mysql/core',
    'mysql/server',
    'mysql/steps',
    'mysql',
    'postgresql/core',
    'postgresql/server',
    'postgresql/steps',
    'postgresql/upgrade',
    'postgresql',
    'redis/core',
    'redis',
    'pgbouncer/core',
    'pgbouncer',
    'files/core',
    'files',
    'drbd/core',
    'drbd',
  ],
  'services/admin-cli/src': [
    'terminal',
    'render',
    'electors',
    'changes',
    'commands',
    'command-line',
  ],
  'services/setup/src': [
    'pki',
    'own-host',
    'hosts',
    'upgrade',
    'application',
    'configuration',
    'volumes',
    'adding',
    'joining',
    'leaving',
    'rebuilding',
    'restoring',
    'commands',
    'applying',
  ],
  'test/sim': [
    'simulation',
    'network',
    'plan',
    'database',
    'redis',
    'pgbouncer',
    'mirror',
    'hosts',
    'cluster',
    'checkers',
    'faults',
    'runs',
    'figures',
    'scenarios',
    'mutants',
  ],
};

/** The files of lib/src that are as pure as a core, and that a core may therefore import. */
const PURE_FILES = [
  'base/assert',
  'base/by-kind',
  'base/byte-size',
  'base/caught-error',
  'base/deep-equal',
  'base/group-name',
  'base/heartbeat-moments',
  'base/pace',
  'base/quote-path',
  'base/service-action',
  'base/standstill',
  'base/time',
  'config/config-duration',
  'config/lost-lease-times',
  'config/timing-rules',
  'protocol/bulletin',
  'protocol/exclusion',
  'protocol/in-sync-set',
  'protocol/leftover',
  'protocol/link-fault',
  'protocol/listening-checks',
  'protocol/outage-warning',
  'protocol/report',
  'protocol/reported-agent',
  'protocol/service-data',
  'protocol/service-health',
  'protocol/service-view',
  'protocol/shared-storage',
  'protocol/verdict-impact',
  'protocol/slow-takedown',
  'services/drbd-volume',
  'services/file-directories',
  'services/resource-clash',
  'services/service-description',
  'settings/shipped-agents',
];

const DATABASES = 'mysql|postgresql|redis|pgbouncer|files';

const HERE = '.dependency-cruiser.js';

/** Tests and their fixtures are free of the order of directories, and of the purity of cores. */
const TESTS = '[.](test|fixture)[.]ts$';

function forbid(name, comment, from, to) {
  return { name, comment, severity: 'error', from, to };
}

function orderRules([source, directories]) {
  const filesIn = (names) => `^${source}/(${names.join('|')})/[^/]+$`;
  const unlisted = { path: `^${source}/.+/`, pathNot: [filesIn(directories), TESTS] };
  const listIt = `Give the new directory of ${source} its place in DIRECTORY_ORDER in ${HERE}.`;
  return [
    forbid('unlisted-directory', listIt, unlisted, {}),
    forbid('unlisted-directory', listIt, {}, unlisted),
    ...directories
      .slice(0, -1)
      .map((directory, place) =>
        forbid(
          `directory-order:${source}/${directory}`,
          `${directory} may import only the directories before it. Move the code, or change DIRECTORY_ORDER in ${HERE}.`,
          { path: filesIn([directory]), pathNot: TESTS },
          { path: filesIn(directories.slice(place + 1)) },
        ),
      ),
  ];
}

export default {
  forbidden: [
    ...Object.entries(DIRECTORY_ORDER).flatMap(orderRules),
    forbid(
      'cycle',
      'These files import each other. Move what they share into a file of its own.',
      { pathNot: TESTS },
      { circular: true },
    ),
    forbid(
      'unresolved',
      'No rule can judge this import, because it leads nowhere. Correct it, or run npm ci.',
      {},
      { couldNotResolve: true },
    ),
    forbid(
      'pure-core',
      `A core imports only its own files and the PURE_FILES in ${HERE}. Make this an input or an effect.`,
      { path: '^(services/[^/]+/src)/(?:core|[^/]+/core)/', pathNot: TESTS },
      { pathNot: ['^$1/core/', '^$1/[^/]+/core/', `^lib/src/(${PURE_FILES.join('|')})[.]ts$`] },
    ),
    forbid(
      'independent-databases',
      'Each database of the agent is a directory of its own. Move what both need to core/ or io/.',
      { path: `^services/agent/src/(${DATABASES})/`, pathNot: TESTS },
      { path: `^services/agent/src/(${DATABASES})/`, pathNot: '^services/agent/src/$1/' },
    ),
    forbid(
      'independent-services',
      'Services share only proto/ and lib/. Move what both need there.',
      { path: '^(services/[^/]+)/' },
      { path: '^services/', pathNot: '^$1/' },
    ),
    forbid(
      'independent-lib',
      'lib uses no service. Take what it needs as a parameter.',
      { path: '^lib/' },
      { path: '^services/' },
    ),
    forbid(
      'messages-in-protocol',
      "lib knows koi's own messages only in lib/src/protocol. Take them as a parameter.",
      { path: '^lib/', pathNot: '^lib/src/protocol/' },
      { path: '^gen/src/koi/' },
    ),
    forbid(
      'generated-code',
      'gen imports only the protobuf runtime. Check buf.gen.yaml.',
      { path: '^gen/' },
      { pathNot: ['^gen/', 'node_modules/@bufbuild/protobuf/'] },
    ),
    forbid(
      'test-import',
      'Only test/ imports test/. Move what both need to lib/.',
      { pathNot: '^test/' },
      { path: '^test/' },
    ),
    forbid(
      'package-by-name',
      'A relative import stays in its package. Import another package by its name, such as @koi/lib.',
      { path: '^(lib|gen|services/[^/]+)/' },
      { pathNot: '^$1/', dependencyTypes: ['local'], dependencyTypesNot: ['aliased-workspace'] },
    ),
  ],
  options: {
    // Imports of types count too.
    tsPreCompilationDeps: true,
    doNotFollow: { path: 'node_modules' },
    exclude: { path: '^(services/[^/]+|examples)/dist/' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'default', 'types'],
    },
    skipAnalysisNotInRules: true,
  },
};
