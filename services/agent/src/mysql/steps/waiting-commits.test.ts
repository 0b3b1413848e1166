// Tests that koi confirms only those waiting commits that a standby has.
import test from 'ava';
import { releaseReceived } from './waiting-commits.ts';

async function isReleased(received: string, logged: string): Promise<boolean> {
  let hasReleased = false;
  const server = {
    instance: { serverStatus: async () => ({ logged }) },
    releaseCommits: async () => {
      hasReleased = true;
    },
  };
  await releaseReceived(server, { logged: received }, []);
  return hasReleased;
}

test('I11: commits that were logged after the look at the standby go on waiting', async (t) => {
  t.true(await isReleased('0-7-12', '0-7-12'));
  t.false(await isReleased('0-7-12', '0-7-13'));
});
