// `koi-setup notify`: sets the receiver of notifications on all hosts, and tests it.
import { text } from 'node:stream/consumers';
import { misused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { requireReach, type SurveyOptions, survey } from '../hosts/cluster-survey.ts';
import { commandOn, type Prepare } from '../hosts/host-interpreter.ts';
import { askReceiver, readReceiver, receiverSteps, testSteps } from '../hosts/receiver-setup.ts';
import { remark } from '../hosts/setup-steps.ts';
import { sshWith } from '../hosts/ssh-executor.ts';

/** Surveys the cluster, and returns the steps of `notify`. Without an argument, it asks for the receiver. */
export const prepare: Prepare<SurveyOptions> = async (executor, session, [written], options) => {
  const given = written === '-' ? await text(process.stdin) : written;
  const receiver = given === undefined ? await askReceiver(session) : readReceiver(given);
  if (receiver === undefined)
    throw misused(
      'no receiver was given',
      'name one, or write - to read it from the standard input',
    );
  const seen = await survey(session, executor, options);
  requireReach(seen);
  return [
    ...receiverSteps(seen.members, receiver),
    ...[...seen.absent.keys()].map((name) =>
      remark(`note: ${name} is not responding: run this command again when it is back`),
    ),
    ...testSteps(seen.via, receiver),
  ];
};

/** Runs `koi-setup notify` over ssh. */
export const run: Run<SurveyOptions> = (session, args, options) =>
  commandOn(sshWith(options), prepare)(session, args, options);
