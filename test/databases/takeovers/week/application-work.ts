// The week's work on the application next to the database: crashes, deployments and rollbacks.
import { builtPrograms } from '../../../daemons/cluster/built-programs.ts';
import {
  APPLICATION,
  BROKEN,
  crash,
  install,
  QUICK_RESTARTS,
  startsOn,
  untilRuns,
  untilSteady,
} from '../site/application.ts';
import { outputOf, type Scene } from './aged-site.ts';

function admin({ site, primary }: Scene, ...words: readonly string[]): Promise<string> {
  const socket = `unix:${site.koi.socket(primary, 'elector')}`;
  return outputOf(process.execPath, builtPrograms.admin, '--elector', socket, ...words);
}

/** The output of a command that has exited with 1. Any other failure is thrown again. */
function outputOfRefusal(error: unknown): string {
  const { code, stdout, stderr } = Object(error);
  if (code !== 1) throw error;
  return `${stdout}${stderr}`;
}

function rollOut(scene: Scene, version: string): Promise<string> {
  const { koi, members } = scene.site;
  for (const host of members) install(koi.servicesOf(host), version);
  return admin(scene, 'restart-service', APPLICATION, '--wait');
}

export async function crashApplication({ site, primary }: Scene): Promise<void> {
  site.note(`${APPLICATION} runs again after ${await crash(site.koi, primary)} ms`);
  await untilSteady(site.koi, primary);
}

export async function deploy(scene: Scene, wanted = `version-${scene.tag}`): Promise<void> {
  const { site, primary } = scene;
  site.note(await rollOut(scene, wanted));
  await untilRuns(site.koi, primary, ({ version }) => version === wanted);
  await untilSteady(site.koi, primary);
}

/** The broken version stays until its quick restarts are used up. Without `failover: false`, the host would fail. */
export async function deployAndRollBack(scene: Scene): Promise<void> {
  const { site, primary } = scene;
  const { version } = await untilRuns(site.koi, primary);
  const { length } = startsOn(site.koi, primary);
  try {
    // The command may succeed, since the program ends only after its start.
    site.note(await rollOut(scene, BROKEN).catch(outputOfRefusal));
    await site.koi.untilTrue(
      'the broken version is tried after its quick restarts',
      () => startsOn(site.koi, primary).length > length + 1 + QUICK_RESTARTS,
    );
    const verdict = await admin(scene, 'get-cluster', '--check').catch(outputOfRefusal);
    if (!verdict.startsWith('DOWN') || !verdict.includes(APPLICATION))
      throw new Error(`the verdict hides the broken application: ${verdict}`);
  } finally {
    await deploy(scene, version);
  }
}
