// Tests that PostgreSQL under koi keeps its data through failures.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { testFailovers, testForeignData, testRebuild } from './failover-stories.ts';
import { POSTGRESQL } from './postgresql.ts';

const cluster = testFailovers(POSTGRESQL);
testRebuild(cluster, 'data/global/pg_control');
testForeignData(cluster, {
  put({ files }, host) {
    const data = join(files.folder, host, 'data');
    rmSync(data, { recursive: true, maxRetries: 20 });
    files.copyTemplate(host);
    return `${data}{,.before-koi.*}/global/pg_control`;
  },
});
