import { expect, test } from 'vitest';
import { StoredMember } from '../../../../../src/proto/generated/store.ts';
import { PeerUpdater } from '../../../../../src/store/member/tasks/membership-changes.ts';
import type { RawNode } from '../../../../../src/store/raft/rawnode.ts';

const REQUEST_TIMEOUT_MS = 7_000;

/** Member 1 of three, which has just applied the removal of member 3. */
function afterRemoval(connected: ReadonlySet<bigint>) {
  let ids = [1n, 2n, 3n];
  const seen = { peers: [] as bigint[], departing: [] as bigint[] };
  const raft: Pick<RawNode, 'setDeparting'> = {
    setDeparting(departing) {
      seen.departing = [...departing];
    },
  };
  const updater = new PeerUpdater({
    self: 1n,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    clock: { monotonicMs: () => 0 },
    cluster: { members: () => ids.map((id) => StoredMember.fromPartial({ id })) },
    loop: { membersChanged() {}, withRaft: (action) => action(raft as RawNode) },
    transport: {
      activeSince: (id) => (connected.has(id) ? 0 : undefined),
      setPeers(peers) {
        seen.peers = peers.map(({ id }) => id);
      },
    },
  });
  updater.onEvent({ type: 'members' });
  ids = [1n, 2n];
  updater.onEvent({ type: 'members' });
  return { seen, tick: (nowMs: number) => updater.onEvent({ type: 'tick', nowMs }) };
}

test('a removed member that stays connected is cut off after the request timeout', () => {
  const { seen, tick } = afterRemoval(new Set([2n, 3n]));
  tick(REQUEST_TIMEOUT_MS - 1);
  expect(seen).toEqual({ peers: [2n, 3n], departing: [3n] });
  tick(REQUEST_TIMEOUT_MS);
  expect(seen).toEqual({ peers: [2n], departing: [] });
});

test("a removed member is dropped as soon as it isn't connected, because its URL may be used again", () => {
  expect(afterRemoval(new Set([2n])).seen).toEqual({ peers: [2n], departing: [] });
  const connected = new Set([2n, 3n]);
  const { seen, tick } = afterRemoval(connected);
  connected.delete(3n);
  tick(1);
  expect(seen).toEqual({ peers: [2n], departing: [] });
});
