// Tests that create network namespaces: skipped where these are not allowed.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { missingNetwork } from '../../daemons/cluster/test-network.ts';

export const test = skipIfMissing(anyTest.serial, missingNetwork());
