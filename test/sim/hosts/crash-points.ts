// The actions of a runner's process: a storm can kill the process just before any of them.

export const CRASH_POINTS = [
  'record',
  'lease',
  'claim',
  'report',
  'kill',
  'start',
  'stop',
  'promote',
  'demote',
  'status',
  'failed',
  'before-demote',
  'master-changed',
  'before-switchover',
  'master-promoted',
] as const;

export type CrashPoint = (typeof CRASH_POINTS)[number];
