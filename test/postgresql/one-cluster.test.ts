// Runs the tests that share one cluster, which has to continue after each accident.
import test from 'ava';
import { closeSharedTrial } from './shared-trial.ts';
import './accidents.ts';
import './copies.ts';
import './earlier-release.ts';
import './in-step.ts';
import './lost-commits.ts';
import './old-primary.ts';
import './own-settings.ts';
import './admitted-hosts.ts';
import './planned-switchover.ts';
import './privileges.ts';
import './ready-checks.ts';
import './untold-secrets.ts';
import './kept-promises.ts';
import './other-clients.ts';
import './agent-process.ts';
import './compared-hosts.ts';
import './estimated-takeover.ts';
import './busy-checkpointer.ts';
import './without-session.ts';

test.after.always('remove', closeSharedTrial);
