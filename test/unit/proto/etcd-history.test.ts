import { expect, test } from 'vitest';
import { NodeClock } from '../../../src/lib/node/clock.js';
import { type EtcdReader, MAX_SEARCHED_REVISIONS, searchChanges } from '../../../src/proto/etcd-history.js';
import { RangeResponse, WatchResponse } from '../../../src/proto/generated/etcd_rpc.js';
import { ChangesRequest } from '../../../src/proto/generated/history.js';

const CURRENT = 5_000_000;
const key = Buffer.from('/a');

/** An etcd whose only key was created at revision 7, long ago. */
async function search(version: string, rangeEnd: string) {
  const header = { revision: CURRENT };
  const starts: number[] = [];
  const etcd: EtcdReader = {
    clock: new NodeClock(),
    version: async () => version,
    range: async ({ revision = 0 }) =>
      RangeResponse.fromPartial({ header, kvs: revision < 7 ? [] : [{ key, modRevision: 7, version: 1 }] }),
    watch({ startRevision }, { receive }) {
      starts.push(startRevision);
      return { requestProgress: () => receive(WatchResponse.fromPartial({ header })), close() {} };
    },
  };
  const request = ChangesRequest.fromPartial({ key, rangeEnd: Buffer.from(rangeEnd) });
  const { changes, unsearchedRevision } = await searchChanges(etcd, request);
  return { revisions: changes.map(({ revision }) => revision), unsearchedRevision, starts };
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

test.each(['3.4.23', '3.5.9'])(
  'etcd %s isn’t watched, because the result might be incomplete',
  async (version) => {
    expect(await search(version, '/b')).toEqual({ revisions: [], unsearchedRevision: CURRENT, starts: [] });
  },
);
