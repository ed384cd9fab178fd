import { expect, test } from 'vitest';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { type EtcdReader, MAX_SEARCHED_REVISIONS, searchChanges } from '../../../src/proto/etcd-history.ts';
import { RangeResponse, WatchResponse } from '../../../src/proto/generated/etcd_rpc.ts';
import { ChangesRequest } from '../../../src/proto/generated/history.ts';

const CURRENT = 5_000_000;
const key = Buffer.from('/a');

/** An etcd whose only key was created at revision `created`, by default long ago. */
async function search(version: string, rangeEnd: string, fields: Partial<ChangesRequest> = {}, created = 7) {
  const header = { revision: CURRENT };
  const starts: number[] = [];
  const etcd: EtcdReader = {
    clock: new NodeClock(),
    version: async () => version,
    range: async ({ revision = 0 }) =>
      RangeResponse.fromPartial({
        header,
        kvs: revision < created ? [] : [{ key, modRevision: created, version: 1 }],
      }),
    watch({ startRevision }, { receive }) {
      starts.push(startRevision);
      return { requestProgress: () => receive(WatchResponse.fromPartial({ header })), close() {} };
    },
  };
  const request = ChangesRequest.fromPartial({ key, rangeEnd: Buffer.from(rangeEnd), ...fields });
  const { changes, next, unsearchedRevision } = await searchChanges(etcd, request);
  return { revisions: changes.map(({ revision }) => revision), next, unsearchedRevision, starts };
}

test('a range is searched in growing windows, and only in the last revisions', async () => {
  const horizon = CURRENT - MAX_SEARCHED_REVISIONS;
  expect(await search('3.6.17', '/b')).toEqual({
    revisions: [],
    unsearchedRevision: horizon,
    starts: [CURRENT - 999, CURRENT - 10_999, horizon + 1],
  });
});

test('the versions of a key are found however old they are, without a watch', async () => {
  expect(await search('3.6.17', '')).toEqual({ revisions: [7], unsearchedRevision: 6, starts: [] });
});

test('nothing is searched up to `since`', async () => {
  const since = CURRENT - 3;
  expect(await search('3.6.17', '/b', { since })).toMatchObject({
    starts: [since + 1],
    unsearchedRevision: 0,
  });
  expect(await search('3.6.17', '', { since })).toMatchObject({ revisions: [], starts: [] });
});

test.each([1, 20])(
  "with a limit of %d, the time before a key's creation is left to the next page",
  async (limit) => {
    const created = CURRENT - 5;
    const next = { revision: created, sub: 0 };
    expect(await search('3.6.17', '', { limit }, created)).toEqual({
      revisions: [created],
      next,
      starts: [],
    });
    expect((await search('3.6.17', '', { limit, next }, created)).starts).toHaveLength(3);
  },
);

test("the first page of a key that doesn't exist searches only one window", async () => {
  expect(await search('3.6.17', '', {}, Number.POSITIVE_INFINITY)).toMatchObject({
    starts: [CURRENT - 999],
    next: { revision: CURRENT - 999 },
  });
});

test.each(['3.4.23', '3.5.9'])(
  "etcd %s isn't watched, because the result might be incomplete",
  async (version) => {
    expect(await search(version, '/b')).toEqual({ revisions: [], unsearchedRevision: CURRENT, starts: [] });
  },
);
