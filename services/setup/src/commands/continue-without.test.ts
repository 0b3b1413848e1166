// Tests which silent hosts count as lost. test/programs/setup/memory has the stories of the whole command.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import test from 'ava';
import type { Survey } from '../hosts/cluster-survey.ts';
import { requireLost } from './continue-without.ts';

function surveyWith(ofB: object): Survey {
  const electors = [{ name: 'a', heard: true }, { name: 'b', ...ofB }, { name: 'c' }];
  const cluster = create(ClusterSchema, { electors });
  return { via: { config: { electors } }, cluster } as unknown as Survey;
}

test('a host that is refused as too old is not lost', (t) => {
  t.notThrows(() => requireLost(surveyWith({}), ['b', 'c']));
  t.throws(() => requireLost(surveyWith({ build: { version: '0.2.0' } }), ['b', 'c']), {
    message: /^b is still running/,
  });
});
