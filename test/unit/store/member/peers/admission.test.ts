import { describe, expect, test } from 'vitest';
import { silentLog } from '../../../../../src/lib/io/log.js';
import { Prng } from '../../../../../src/lib/prng.js';
import { Hello, Refusal } from '../../../../../src/proto/generated/peer.js';
import { LocalState } from '../../../../../src/store/member/directory/local-state.js';
import { KnownPeers, LOG_VERSION } from '../../../../../src/store/member/peers/admission.js';
import { VirtualClock } from '../../../../sim/clock.js';
import { SimDisk } from '../../../../sim/disk.js';

const hello = (memberId: bigint, instance: bigint, more: Partial<Hello> = {}): Hello =>
  Hello.fromPartial({ clusterId: 7n, memberId, instance, protocol: 1, logVersion: LOG_VERSION, ...more });

async function host(clock = new VirtualClock(), disk?: SimDisk) {
  const used = disk ?? new SimDisk(new Prng(1), { clock });
  const local = await clock.until(
    used
      .makeDirectory('/m')
      .then(() => used.syncDirectory('/'))
      .then(() => LocalState.open(used, '/m')),
  );
  const removed = new Set<bigint>();
  const members = new Set([2n, 3n]);
  const cluster = { isAlone: false, isUnknown: false };
  const connected = new Set<bigint>();
  const duplicates: bigint[] = [];
  const warnings: string[] = [];
  const acquaintances = new KnownPeers({
    hello: hello(1n, 11n),
    local,
    log: { ...silentLog, warn: (_fields, message) => void warnings.push(message) },
    standing: { isRemoved: (id) => removed.has(id), isMember: (id) => members.has(id) },
    isAlone: () => cluster.isAlone,
    knowsNoMembers: () => cluster.isUnknown,
    nameOf: (id) => `m${id}`,
    isConnected: (id) => Promise.resolve(connected.has(id)),
    duplicate: ({ memberId }) => duplicates.push(memberId),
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
    references: () => acquaintances.hello.references,
    admit: (theirs: Hello) => clock.until(acquaintances.admit(theirs)),
  };
}

describe('a member is admitted', () => {
  test('with the data directory that it was first met with, and no other', async () => {
    const { admit } = await host();
    expect(await admit(hello(2n, 22n))).toBe(Refusal.ADMITTED);
    expect(await admit(hello(2n, 22n))).toBe(Refusal.ADMITTED);
    expect(await admit(hello(2n, 23n))).toBe(Refusal.OTHER_INSTANCE);
    expect(await admit(hello(3n, 23n))).toBe(Refusal.ADMITTED);
  });

  test('and that is durable when it is admitted: it survives a power loss', async () => {
    const first = await host();
    await first.admit(hello(2n, 22n));
    const again = await host(first.clock, first.disk.losePower());
    expect(await again.admit(hello(2n, 23n))).toBe(Refusal.OTHER_INSTANCE);
  });

  test('of two that come with one ID at once, only one', async () => {
    const { admit } = await host();
    const both = Promise.all([admit(hello(2n, 22n)), admit(hello(2n, 23n))]);
    expect(await both).toEqual([Refusal.ADMITTED, Refusal.OTHER_INSTANCE]);
  });

  test('not from another cluster, under our own ID, with a newer protocol, or removed', async () => {
    const { admit, removed, warnings } = await host();
    removed.add(9n);
    expect(await admit(hello(2n, 22n, { clusterId: 8n }))).toBe(Refusal.OTHER_CLUSTER);
    expect(warnings).toEqual([expect.stringContaining('has this host in its member list')]);
    expect(await admit(hello(1n, 22n))).toBe(Refusal.OTHER_MEMBER);
    expect(await admit(hello(2n, 22n, { protocol: 2 }))).toBe(Refusal.OTHER_PROTOCOL);
    expect(await admit(hello(9n, 22n))).toBe(Refusal.REMOVED);
    // None of them was taken note of.
    expect(await admit(hello(2n, 24n))).toBe(Refusal.ADMITTED);
  });

  test('unless its version of the log is older, and then it is to be upgraded', async () => {
    const { admit, warnings } = await host();
    expect(await admit(hello(2n, 22n, { logVersion: LOG_VERSION - 1 }))).toBe(Refusal.OLDER_VERSION);
    expect(warnings).toEqual([expect.stringContaining('Upgrade it')]);
    expect(await admit(hello(2n, 22n, { logVersion: LOG_VERSION + 1 }))).toBe(Refusal.ADMITTED);
  });

  test('at each of its starts, but not from an older copy of its data directory', async () => {
    const first = await host();
    const start = (boot: number, bootId: bigint) => hello(2n, 22n, { boot, bootId });
    expect(await first.admit(start(1, 5n))).toBe(Refusal.ADMITTED);
    expect(await first.admit(start(3, 6n))).toBe(Refusal.ADMITTED);
    expect(await first.admit(start(2, 7n))).toBe(Refusal.OLDER_COPY);
    // A copy of the directory after its second start, which starts for the third time too.
    expect(await first.admit(start(3, 8n))).toBe(Refusal.OLDER_COPY);
    const again = await host(first.clock, first.disk.losePower());
    expect(await again.admit(start(3, 8n))).toBe(Refusal.OLDER_COPY);
    expect(await again.admit(start(3, 6n))).toBe(Refusal.ADMITTED);
    expect(await again.admit(start(0, 0n))).toBe(Refusal.OLDER_COPY);
  });

  test('not while another daemon is connected as the same member; that one is told', async () => {
    const { admit, connected, duplicates } = await host();
    const [original, clone] = [
      hello(2n, 22n, { boot: 4, bootId: 5n }),
      hello(2n, 22n, { boot: 5, bootId: 6n }),
    ];
    expect(await admit(original)).toBe(Refusal.ADMITTED);
    connected.add(2n);
    expect(await admit(clone)).toBe(Refusal.DUPLICATE);
    expect(duplicates).toEqual([2n]);
    expect(await admit(original)).toBe(Refusal.ADMITTED);
    // The data directory was moved to another host.
    connected.delete(2n);
    expect(await admit(clone)).toBe(Refusal.ADMITTED);
    expect(await admit(original)).toBe(Refusal.OLDER_COPY);
  });
});

describe('a stranger', () => {
  test('is refused with an unknown ID or ID 0, and is not recorded', async () => {
    const { admit, local } = await host();
    expect(await admit(hello(4n, 44n, { references: [0n, 44n] }))).toBe(Refusal.UNKNOWN_MEMBER);
    expect(await admit(hello(0n, 44n, { references: [11n] }))).toBe(Refusal.UNKNOWN_MEMBER);
    expect(local.metInstances()).toEqual([]);
  });

  test('is told from a member that was added meanwhile by its references', async () => {
    const first = await host();
    await first.admit(hello(2n, 22n));
    expect(first.references()).toEqual([22n]);
    const { admit, references, removed } = await host(first.clock, first.disk.losePower());
    expect(references()).toEqual([22n]);
    removed.add(2n);
    expect(await admit(hello(4n, 44n, { references: [23n] }))).toBe(Refusal.UNKNOWN_MEMBER);
    expect(await admit(hello(4n, 44n, { references: [23n, 22n] }))).toBe(Refusal.ADMITTED);
    expect(await admit(hello(4n, 44n))).toBe(Refusal.ADMITTED);
  });

  test('cannot be told from the leader by a joining member that knows nobody, until it has met one', async () => {
    const { admit, cluster } = await host();
    cluster.isUnknown = true;
    expect(await admit(hello(4n, 44n))).toBe(Refusal.ADMITTED);
    expect(await admit(hello(5n, 55n))).toBe(Refusal.UNKNOWN_MEMBER);
  });

  test('is everybody to a lone member, which still tells a removed one so', async () => {
    const { admit, cluster, removed } = await host();
    await admit(hello(2n, 22n));
    cluster.isAlone = true;
    removed.add(2n);
    expect(await admit(hello(4n, 44n, { references: [11n, 22n] }))).toBe(Refusal.ALONE);
    expect(await admit(hello(2n, 22n))).toBe(Refusal.REMOVED);
  });
});

test('a full disk admits nobody new, and forgets nobody', async () => {
  const { admit, local, disk, clock } = await host();
  expect(await admit(hello(2n, 22n))).toBe(Refusal.ADMITTED);
  const open = disk.open.bind(disk);
  disk.open = () => Promise.reject(Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' }));
  await expect(admit(hello(3n, 33n))).rejects.toThrow('ENOSPC');
  expect(await admit(hello(2n, 22n))).toBe(Refusal.ADMITTED);
  disk.open = open;
  expect(local.meetingWith(3n)).toBeUndefined();
  expect(await admit(hello(3n, 34n))).toBe(Refusal.ADMITTED);
  expect(await clock.until(local.setCaughtUp().then(() => local.caughtUp))).toBe(true);
});

test('of a thousand that were met, removed members are forgotten, then strangers, and never a member', async () => {
  const { admit, local, members, removed } = await host();
  members.delete(3n);
  const referred = (id: bigint) => hello(id, 22n, { references: [11n] });
  for (let id = 2n; id < 1_002n; id++) await admit(referred(id));
  for (const id of [500n, 501n]) removed.add(id);
  await admit(referred(2_000n));
  expect([500n, 501n, 3n].map((id) => local.meetingWith(id)?.instance)).toEqual([undefined, undefined, 22n]);
  removed.clear();
  await admit(referred(2_001n));
  await admit(referred(2_002n));
  expect(local.meetingWith(3n)).toBeUndefined();
  expect(await admit(hello(2n, 23n))).toBe(Refusal.OTHER_INSTANCE);
});
