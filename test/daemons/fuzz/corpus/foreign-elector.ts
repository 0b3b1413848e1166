// Cases with an elector that has a valid certificate but is in no elector list: it may show that it is alive,
// and all its other messages are ignored.
import { type CorpusStory, converse, outsider, reportOf, toAll } from './corpus-story.ts';

const CHARTER = {
  version: { term: 900n, index: 9n },
  revision: 900n,
  electors: ['e-z'],
  master: 'evil',
  masterSession: 'evil.1',
  epoch: 77n,
  runners: ['evil'],
  manual: true,
};

export const FOREIGN_ELECTOR: readonly CorpusStory[] = [
  {
    name: 'it stores a charter of its own making',
    speakers: outsider('e-z'),
    harmless: true,
    steps: toAll(
      0,
      converse({
        term: 900n,
        hasCharter: true,
        message: { case: 'store', value: { charter: CHARTER } },
      }),
    ),
    refused: /elector e-z is not in the elector list: its store is ignored/,
  },
  {
    name: 'it passes on a report by which the master has given the role back',
    speakers: outsider('e-z'),
    harmless: true,
    steps: toAll(
      0,
      ...['r-a', 'r-b', 'r-c'].map((runner) =>
        converse({
          term: 1n,
          hasCharter: true,
          message: {
            case: 'relayedReport',
            value: {
              runner,
              session: `${runner}.1`,
              digest: 'd',
              report: reportOf({ number: 1_000_000n, epoch: 1n, released: 1n }),
            },
          },
        }),
      ),
    ),
    refused: /its relayed-report is ignored/,
  },
  {
    name: 'it leads, claims, resigns and asks for the office',
    speakers: outsider('e-z'),
    harmless: true,
    steps: toAll(
      0,
      converse({
        term: 9n,
        message: { case: 'heartbeat', value: { leading: true, term: 9n, round: 1n } },
      }),
      converse({ term: 9n, message: { case: 'coordinator', value: { term: 9n, round: 2n } } }),
      converse({ term: 1n, message: { case: 'resign', value: { term: 1n } } }),
      converse({ term: 1n, message: { case: 'handover', value: { term: 1n } } }),
      converse({
        term: 1n,
        message: { case: 'stored', value: { version: { term: 1n, index: 999n } } },
      }),
    ),
    refused: /its heartbeat of a leader is ignored/,
  },
];
