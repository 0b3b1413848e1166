// Tells the user what `restore-files` has found, what it has left, and which command deals with that.
import type { Find, RestoreOptions } from './restore-plan.ts';
import type { Obstacle } from './restore-request.ts';
import type { ServiceRestore } from './service-restore.ts';

const REMEDIES: Readonly<Record<Exclude<Obstacle, 'differs'>, string>> = {
  'other-kind':
    'If you need a file whose name is taken by a different type of file, copy it to a new name by hand.',
  database:
    'To recover rows from a SQLite database, copy it with its -wal or -journal file to another directory, ' +
    'and open it there with sqlite3.',
  repository:
    'To recover commits, push them again from a clone. Or copy the live repository to another directory, ' +
    'copy these files over it, and fetch from there. ' +
    'If you need a file of a working tree, copy it by hand.',
  mailbox:
    "Keep a mailbox's live index. If a message is still missing, " +
    "import it with the mail server's own tool, such as `doveadm import`.",
};

/** Says what each host has. It lists the files if the user has asked to see them, or has to decide on them. */
export async function reportFinds(
  restore: ServiceRestore,
  finds: readonly Find[],
  { dryRun, dismiss, from }: RestoreOptions,
): Promise<void> {
  for (const { host, notes, others, strays, parcels } of finds) {
    const isEmpty = notes.length + others.length + strays.length === 0;
    const what = from ? `files in ${from.directory}` : `set aside ${isEmpty ? 'no ' : ''}files`;
    const lines = dismiss ? [...notes, ...strays] : dryRun ? notes : [];
    await restore.say(`${restore.service}: ${host.name} has ${what}`, lines);
    for (const parcel of dryRun && !dismiss ? parcels : [])
      await restore.say(
        `compared with ${parcel.directory} on ${restore.master.name}, these files are:`,
        await restore.preview(host, parcel),
      );
  }
}

/** Says which files were not restored, and what the user can do about them. */
export async function reportLeftovers(
  restore: ServiceRestore,
  finds: readonly Find[],
  { all, from, dryRun }: RestoreOptions,
): Promise<void> {
  const command = (options: string) => `\`koi-setup restore-files ${restore.service} ${options}\``;
  const scope = from ? `--from ${from.host}:${from.directory} ` : all ? '--all ' : '';
  const advice = [...restore.obstacles].map((obstacle) =>
    obstacle === 'differs'
      ? 'To see both versions of the files that differ, and to decide whether to replace the live ones, ' +
        `run ${command(`${scope}--replace`)}.`
      : REMEDIES[obstacle],
  );
  if (advice.length > 0)
    await restore.say(
      `the files that were not restored stay in ${from?.directory ?? '`aside`'} on their host`,
      advice,
    );
  if (from) return;
  for (const { host, others, strays, kept } of finds) {
    if (others.length > 0)
      await restore.say(
        `some files remain set aside on ${host.name}, ` +
          'because koi cannot tell that they are the last files that a failed master wrote',
        [
          ...others,
          'The host may have had them before it joined, or a program may have written them while it was a standby.',
          `To restore the ones that are missing on the master, run ${command('--all')}.`,
        ],
      );
    if (strays.length > 0)
      await restore.say(
        `some files remain set aside on ${host.name}, because their directory is no longer part of the service`,
        [...strays, 'If you need them, copy them by hand.'],
      );
    if (dryRun && kept.length > 0)
      await restore.say(`${host.name} also keeps earlier versions of files for safety`, [
        ...kept,
        `To restore from one of these places, run ${command(`--from ${host.name}:DIRECTORY`)}.`,
      ]);
  }
  if (advice.length > 0 || finds.some(({ others, strays }) => others.length + strays.length > 0))
    await restore.say(
      `when you no longer need anything from \`aside\`, run ${command('--dismiss')} to clear koi's warning`,
    );
}
