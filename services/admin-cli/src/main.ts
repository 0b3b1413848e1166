#!/usr/bin/env node
// The main program of koi-admin: runs the command on the command line, then exits with its code.
import '@koi/lib/daemon/uncaught-error';
import { runAsProcess } from '@koi/lib/terminal/run-program';
import { run } from './command-line/read-command.ts';

runAsProcess('koi-admin', run);
