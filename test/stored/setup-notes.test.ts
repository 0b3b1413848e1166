// Tests that koi-setup still finds the clusters that it has remembered, and can continue an interrupted command.
import { mkdirSync } from 'node:fs';
import { HANDED_BACK, HandBackNote } from '@koi/lib/services/hand-back';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { servicesInHandBack } from '../../services/runner/src/io/hand-back-notes.ts';
import { unfinishedChange } from '../../services/setup/src/hosts/change-note.ts';
import type { Survey } from '../../services/setup/src/hosts/cluster-survey.ts';
import { UNFINISHED } from '../../services/setup/src/hosts/host-facts.ts';
import { clustersFile, knownClusters } from '../../services/setup/src/hosts/known-clusters.ts';
import { testFormat } from './fixtures.ts';

testFormat('hand-back', {
  async a00140ec(t, fixture) {
    const file = `${HANDED_BACK}/address/note.json`;
    t.deepEqual(parseMessage(HandBackNote, fixture.text(file), file), {
      agent: 'virtual-ip',
      variables: {
        KOI_SET_INTERFACE: 'eth0',
        KOI_SET_ADDRESSES: '192.0.2.10/24',
        KOI_SET_BGP_SESSIONS: '',
        KOI_SET_BIRD_SOCKET: '',
        KOI_SET_PROVIDER: '',
        KOI_SET_ENVIRONMENT_FILE: '',
        KOI_SET_PROVIDER_INTERVAL: '30000',
        KOI_SET_PROVIDER_TIMEOUT: '30000',
      },
      handover: {
        service: 'address',
        primary: 'a',
        address: '192.0.2.1',
        epoch: 4,
        hosts: ['a', 'b'],
        keepsStandbys: true,
      },
      stage: 'noted',
      findings: { units: ['address-address.service'], places: {}, settings: {} },
    });
    const services = fixture.path('etc/koi/services');
    mkdirSync(services);
    const config = { file: fixture.path('etc/koi/koi.yaml'), name: 'a' };
    t.deepEqual(await servicesInHandBack(config, services), ['address']);
  },
});

testFormat('known-clusters', {
  a00140ec(t, fixture) {
    const terminal = { env: { HOME: fixture.root }, err: (text: string) => void t.fail(text) };
    const session = { terminal } as unknown as CommandRun;
    t.is(clustersFile(session), fixture.path('.config/koi/clusters.json'));
    t.deepEqual(knownClusters(session), [
      {
        name: 'shop',
        authorities: ['72b59bd80f459613ee08e605b0f1c8dcdf749030c514be1fb88d0569b6c48619'],
        hosts: [
          { name: 'a', user: 'root', destination: '192.0.2.1' },
          { name: 'b', user: 'alice', destination: 'b.example.com' },
        ],
      },
    ]);
  },
});

testFormat('unfinished-change', {
  a00140ec(t, fixture) {
    const members = [{ name: 'a', facts: { unfinished: fixture.text(UNFINISHED) } }];
    t.deepEqual(unfinishedChange({ members } as unknown as Survey, 'c'), {
      command: 'koi-setup add-host c=192.0.2.3',
      hosts: 'c',
      wasInMaintenance: true,
      destination: '192.0.2.3',
    });
  },
});
