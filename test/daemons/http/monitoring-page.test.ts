// Tests the examples of the page on monitoring: koi, HAProxy and Prometheus accept them.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { parseConfig } from '@koi/lib/config/config-file';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test, { type ExecutionContext } from 'ava';
import { emptyView } from '../../../services/elector/src/io/admin/admin-stage.fixture.ts';
import { noticeForPeople } from '../../../services/elector/src/io/notify/notice.ts';

const page = readFileSync(
  new URL('../../../docs/operation/monitoring.md', import.meta.url),
  'utf8',
);

/** The code blocks of the page that contain a word. */
function blocksWith(word: string): readonly string[] {
  const blocks = [...page.matchAll(/^```\w*\n([\s\S]*?)^```$/gm)].map(([, text = '']) => text);
  return blocks.filter((text) => text.includes(word));
}

const CLUSTER = 'cluster: shop\nelectors: [{ name: a, address: "127.0.0.1:42012" }]\n';

test('koi accepts each line in its configuration', (t) => {
  const lines = [...blocksWith('http: {'), ...blocksWith('notify:')];
  t.is(lines.length, 2);
  for (const line of lines)
    t.notThrows(() => parseConfig(CLUSTER + line, '/etc/koi/koi.yaml', 'a'));
});

test('a notification has the fields on the page', (t) => {
  const change = { term: 1, rejected: [] };
  const at = Date.parse('2023-11-14T22:13:35.300Z');
  const events = [
    {
      ...change,
      number: 14,
      kind: 'decision',
      at: 0,
      epoch: 1,
      subject: 'c',
      rule: 'only-one',
      text: '',
    },
    {
      ...change,
      number: 15,
      kind: 'change',
      at: at - 2_100,
      epoch: 1,
      subject: 'c',
      rule: 'not-heard',
      silence: 600,
      text: 'c has not responded for 600 ms',
    },
    {
      ...change,
      number: 16,
      kind: 'decision',
      at: at - 21,
      epoch: 2,
      subject: 'b',
      rule: 'only-one',
      text: '',
    },
    {
      ...change,
      number: 17,
      kind: 'change',
      at,
      epoch: 2,
      subject: 'b',
      rule: 'promoted',
      text: '',
    },
  ] as const;
  const [shown = ''] = blocksWith('gapSeconds');
  const runners = [
    { name: 'b', state: 'master', reportAge: 0, stopped: false, rejected: '', report: reportOf(1) },
  ] as const;
  const view = { ...emptyView, leader: 'a', master: 'b', epoch: 2, runners, decisions: events };
  t.deepEqual(
    JSON.parse(shown),
    noticeForPeople(events[3], events, 'shop', () => view),
  );
});

/** Lets a program check a block as a file. */
function accepts(
  t: ExecutionContext,
  text: string,
  name: string,
  command: readonly string[],
): void {
  const folder = mkdtempSync(join(tmpdir(), 'koi-page-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'koi-alerts.yml'), 'groups: []\n');
  writeFileSync(join(folder, name), text);
  const [program = '', ...parameters] = command;
  const { status, stderr } = spawnSync(program, [...parameters, name], {
    cwd: folder,
    encoding: 'utf8',
  });
  t.is(status, 0, stderr);
}

const withHaproxy = skipIfMissing(test, missingProgram('/usr/sbin/haproxy', 'haproxy'));
const withPrometheus = skipIfMissing(test, missingProgram('/usr/bin/promtool', 'prometheus'));

withHaproxy('HAProxy takes its block', (t) => {
  const defaults = 'defaults\n  timeout connect 4s\n  timeout client 1m\n  timeout server 1m\n';
  accepts(t, defaults + blocksWith('httpchk').join(''), 'haproxy.cfg', [
    '/usr/sbin/haproxy',
    '-c',
    '-f',
  ]);
});

withPrometheus('Prometheus takes its block', (t) => {
  const command = ['/usr/bin/promtool', 'check', 'config'];
  accepts(t, blocksWith('scrape_configs').join(''), 'prometheus.yml', command);
});
