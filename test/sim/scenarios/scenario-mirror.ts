// Defines the story commands about the link of a mirrored disk.
import { type CommandForm, form, ImpossibleCommand } from './scenario-form.ts';

export const MIRROR_COMMANDS: readonly CommandForm[] = [
  form('the link of the mirror (breaks|works)', ({ stage }, verb) => {
    const { mirror } = stage.cluster;
    if (mirror === undefined) throw new ImpossibleCommand('the cluster has no mirror');
    mirror.isBroken = verb === 'breaks';
  }),
];
