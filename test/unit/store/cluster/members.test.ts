import { expect, test } from 'vitest';
import { RaftCluster } from '../../../../src/store/cluster/members.ts';

test("a peer is named by its ID while the state can't be read, as during a shutdown", () => {
  const table = (): never => {
    throw new Error('closed');
  };
  expect(new RaftCluster({ table }, 1n, []).nameOf(0xabn)).toBe('ab');
});
