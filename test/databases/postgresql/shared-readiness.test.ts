// Runs the tests of checks, obstacles and the agent's process on one cluster, which has to continue after each of them.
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
