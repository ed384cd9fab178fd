import { describe, expect, test } from 'vitest';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { HandshakeResult, Hello } from '../../../../../src/proto/generated/peer.ts';
import { StoredMember } from '../../../../../src/proto/generated/store.ts';
import { LocalState } from '../../../../../src/store/member/directory/local-state.ts';
import {
  LOG_VERSION,
  MIN_LOG_VERSION,
  PeerAdmission,
  peersKeepMessages,
} from '../../../../../src/store/member/peers/admission.ts';
import { Prng } from '../../../../../src/store/raft/prng.ts';
import { VirtualClock } from '../../../../sim/clock.ts';
import { SimDisk } from '../../../../sim/disk.ts';

const hello = (memberId: bigint, instance: bigint, more: Partial<Hello> = {}): Hello =>
  Hello.fromPartial({ clusterId: 7n, memberId, instance, protocol: 1, logVersion: LOG_VERSION, ...more });

async function host(clock = new VirtualClock(), disk?: SimDisk) {
  const used = disk ?? new SimDisk(new Prng(1), { clock });
  const local = await clock.until(
    used
      .makeDirectory('/m')
      .then(() => used.syncDirectory('/'))
      .then(() => LocalState.open(used, '/m', { use: (write) => write() })),
  );
  const removed = new Set<bigint>();
  const members = new Set([2n, 3n]);
  const cluster = { isSingleMember: false, isUnknown: false };
  const connected = new Set<bigint>();
  const duplicates: bigint[] = [];
  const warnings: string[] = [];
  const admission = new PeerAdmission({
    hello: hello(1n, 11n),
    localState: local,
    log: { ...silentLog, warn: (_fields, message) => void warnings.push(message) },
    cluster: {
      isRemoved: (id) => removed.has(id),
      isMember: (id) => members.has(id),
      isSingleMember: () => cluster.isSingleMember,
      nameOf: (id) => `m${id}`,
    },
    knowsNoMembers: () => cluster.isUnknown,
    isConnected: (id) => Promise.resolve(connected.has(id)),
    onDuplicate: ({ memberId }) => duplicates.push(memberId),
  });
  return {
    clock,
    disk: used,
    local,
    removed,
    members,
    cluster,
    connected,
    warnings,
    duplicates,
    references: () => admission.hello.references,
    admit: (remote: Hello) => clock.until(admission.admit(remote)),
  };
}

describe('a member is admitted', () => {
  test('with the data directory that it was first seen with, and no other', async () => {
    const { admit } = await host();
    expect(await admit(hello(2n, 22n))).toBe(HandshakeResult.ADMITTED);
    expect(await admit(hello(2n, 22n))).toBe(HandshakeResult.ADMITTED);
    expect(await admit(hello(2n, 23n))).toBe(HandshakeResult.OTHER_INSTANCE);
    expect(await admit(hello(3n, 23n))).toBe(HandshakeResult.ADMITTED);
  });

  test('only once its record is durable: the record survives a power loss', async () => {
    const first = await host();
    await first.admit(hello(2n, 22n));
    const again = await host(first.clock, first.disk.losePower());
    expect(await again.admit(hello(2n, 23n))).toBe(HandshakeResult.OTHER_INSTANCE);
  });

  test('only once if two data directories connect with its ID concurrently', async () => {
    const { admit } = await host();
    const both = Promise.all([admit(hello(2n, 22n)), admit(hello(2n, 23n))]);
    expect(await both).toEqual([HandshakeResult.ADMITTED, HandshakeResult.OTHER_INSTANCE]);
  });

  test('not from another cluster, under our own ID, with a newer protocol, or removed', async () => {
    const { admit, removed, warnings } = await host();
    removed.add(9n);
    expect(await admit(hello(2n, 22n, { clusterId: 8n }))).toBe(HandshakeResult.OTHER_CLUSTER);
    expect(warnings).toEqual([expect.stringContaining('has this host in its member list')]);
    expect(await admit(hello(1n, 22n))).toBe(HandshakeResult.OTHER_MEMBER);
    expect(await admit(hello(2n, 22n, { protocol: 2 }))).toBe(HandshakeResult.OTHER_PROTOCOL);
    expect(await admit(hello(9n, 22n))).toBe(HandshakeResult.REMOVED);
    // None of them was recorded.
    expect(await admit(hello(2n, 24n))).toBe(HandshakeResult.ADMITTED);
  });

  test('unless its log version is older; the warning says to upgrade it', async () => {
    const { admit, warnings } = await host();
    expect(await admit(hello(2n, 22n, { logVersion: MIN_LOG_VERSION - 1 }))).toBe(
      HandshakeResult.OLDER_VERSION,
    );
    expect(warnings).toEqual([expect.stringContaining('Upgrade it')]);
    expect(await admit(hello(2n, 22n, { logVersion: LOG_VERSION + 1 }))).toBe(HandshakeResult.ADMITTED);
  });

  test('at each of its starts, but not from an older copy of its data directory', async () => {
    const first = await host();
    const start = (boot: number, bootId: bigint) => hello(2n, 22n, { boot, bootId });
    expect(await first.admit(start(1, 5n))).toBe(HandshakeResult.ADMITTED);
    expect(await first.admit(start(3, 6n))).toBe(HandshakeResult.ADMITTED);
    expect(await first.admit(start(2, 7n))).toBe(HandshakeResult.OLDER_COPY);
    // A copy of the directory after its second start, which starts for the third time too.
    expect(await first.admit(start(3, 8n))).toBe(HandshakeResult.OLDER_COPY);
    const again = await host(first.clock, first.disk.losePower());
    expect(await again.admit(start(3, 8n))).toBe(HandshakeResult.OLDER_COPY);
    expect(await again.admit(start(3, 6n))).toBe(HandshakeResult.ADMITTED);
    expect(await again.admit(start(0, 0n))).toBe(HandshakeResult.OLDER_COPY);
  });

  test('not while another daemon is connected as the same member, which is notified', async () => {
    const { admit, connected, duplicates } = await host();
    const [original, clone] = [
      hello(2n, 22n, { boot: 4, bootId: 5n }),
      hello(2n, 22n, { boot: 5, bootId: 6n }),
    ];
    expect(await admit(original)).toBe(HandshakeResult.ADMITTED);
    connected.add(2n);
    expect(await admit(clone)).toBe(HandshakeResult.DUPLICATE);
    expect(duplicates).toEqual([2n]);
    expect(await admit(original)).toBe(HandshakeResult.ADMITTED);
    // The data directory was moved to another host.
    connected.delete(2n);
    expect(await admit(clone)).toBe(HandshakeResult.ADMITTED);
    expect(await admit(original)).toBe(HandshakeResult.OLDER_COPY);
  });
});

describe('a caller that is not in the member list', () => {
  test('is rejected with an unknown ID or ID 0, and is not recorded', async () => {
    const { admit, local } = await host();
    expect(await admit(hello(4n, 44n, { references: [0n, 44n] }))).toBe(HandshakeResult.UNKNOWN_MEMBER);
    expect(await admit(hello(0n, 44n, { references: [11n] }))).toBe(HandshakeResult.UNKNOWN_MEMBER);
    expect(local.knownDirectoryIds()).toEqual([]);
  });

  test('is admitted if its references show that it was added meanwhile', async () => {
    const first = await host();
    await first.admit(hello(2n, 22n));
    expect(first.references()).toEqual([22n]);
    const { admit, references, removed } = await host(first.clock, first.disk.losePower());
    expect(references()).toEqual([22n]);
    removed.add(2n);
    expect(await admit(hello(4n, 44n, { references: [23n] }))).toBe(HandshakeResult.UNKNOWN_MEMBER);
    expect(await admit(hello(4n, 44n, { references: [23n, 22n] }))).toBe(HandshakeResult.ADMITTED);
    expect(await admit(hello(4n, 44n))).toBe(HandshakeResult.ADMITTED);
  });

  test('is admitted by a joining member that has no member list and knows no peer yet', async () => {
    const { admit, cluster } = await host();
    cluster.isUnknown = true;
    expect(await admit(hello(4n, 44n))).toBe(HandshakeResult.ADMITTED);
    expect(await admit(hello(5n, 55n))).toBe(HandshakeResult.UNKNOWN_MEMBER);
  });

  test('is always rejected by a single-member cluster, which still reports a removal', async () => {
    const { admit, cluster, removed } = await host();
    await admit(hello(2n, 22n));
    cluster.isSingleMember = true;
    removed.add(2n);
    expect(await admit(hello(4n, 44n, { references: [11n, 22n] }))).toBe(HandshakeResult.ALONE);
    expect(await admit(hello(2n, 22n))).toBe(HandshakeResult.REMOVED);
  });
});

test('with a full disk, no new peer is admitted and no known peer is forgotten', async () => {
  const { admit, local, disk, clock } = await host();
  expect(await admit(hello(2n, 22n))).toBe(HandshakeResult.ADMITTED);
  const open = disk.open.bind(disk);
  disk.open = () => Promise.reject(Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' }));
  await expect(admit(hello(3n, 33n))).rejects.toThrow('ENOSPC');
  expect(await admit(hello(2n, 22n))).toBe(HandshakeResult.ADMITTED);
  disk.open = open;
  expect(local.knownPeer(3n)).toBeUndefined();
  expect(await admit(hello(3n, 34n))).toBe(HandshakeResult.ADMITTED);
  expect(await clock.until(local.setCaughtUp().then(() => local.caughtUp))).toBe(true);
});

test('beyond 1,000 known peers, removed members are evicted first, then non-members, and never a member', async () => {
  const { admit, local, members, removed } = await host();
  members.delete(3n);
  const referred = (id: bigint) => hello(id, 22n, { references: [11n] });
  for (let id = 2n; id < 1_002n; id++) await admit(referred(id));
  for (const id of [500n, 501n]) removed.add(id);
  await admit(referred(2_000n));
  expect([500n, 501n, 3n].map((id) => local.knownPeer(id)?.directoryId)).toEqual([undefined, undefined, 22n]);
  removed.clear();
  await admit(referred(2_001n));
  await admit(referred(2_002n));
  expect(local.knownPeer(3n)).toBeUndefined();
  expect(await admit(hello(2n, 23n))).toBe(HandshakeResult.OTHER_INSTANCE);
});

test('messages are kept if each peer that has ever started was last seen with a release that keeps them', async () => {
  const { clock, disk, admit, local } = await host();
  const keepsMessages = (state: LocalState, started: readonly bigint[]): boolean => {
    const members = [1n, 2n, 3n].map((id) =>
      StoredMember.fromPartial({ id, clientUrls: started.includes(id) ? ['http://host:2379'] : [] }),
    );
    return peersKeepMessages(1n, { members: () => members }, state);
  };
  await admit(hello(2n, 22n, { logVersion: MIN_LOG_VERSION }));
  expect(keepsMessages(local, [1n])).toBe(false);
  await admit(hello(2n, 22n, { boot: 1 }));
  expect(keepsMessages(local, [1n, 2n])).toBe(true);
  expect(keepsMessages(local, [1n, 2n, 3n])).toBe(false);
  await admit(hello(3n, 33n));
  // A member that is down must not cost the messages after a restart of this one.
  expect(keepsMessages((await host(clock, disk)).local, [1n, 2n, 3n])).toBe(true);
});
