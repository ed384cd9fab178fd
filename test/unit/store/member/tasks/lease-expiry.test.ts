import { expect, onTestFinished, test, vi } from 'vitest';
import { V2Request } from '../../../../../src/proto/generated/member.ts';
import { Proposer } from '../../../../../src/store/member/consensus/proposer.ts';
import { World } from '../../../../sim/world.ts';
import { bytes, put, started, textAt } from '../single-member.ts';

const TTL = 10;

/** A single-member cluster with a leased key and a key with a v2 TTL, neither of which is renewed. */
async function withLeases() {
  const { clock, host, member } = await started();
  const { ID } = await clock.until(member.leases.grant({ ID: 0n, TTL }));
  await clock.until(member.put(put('/v3', 'up', ID)));
  const ttl = { seconds: TTL, expiresAtMs: clock.wallMs() + TTL * 1_000 };
  await clock.until(member.v2.change(V2Request.fromPartial({ path: bytes('/v2'), value: bytes('up'), ttl })));
  const suspend = async (ms: number) => {
    host.process.pause();
    await clock.advance(ms);
    host.process.resume();
  };
  const values = async () => [await textAt(clock, member, '/v3'), await textAt(clock, member, '/v2')];
  return { clock, host, member, ID, suspend, values };
}

const UP = ['up', 'up'];
const GONE = [undefined, undefined];

test('the time for which the leader is suspended does not count, and the time before it still does', async () => {
  const { clock, suspend, values } = await withLeases();
  await clock.advance(4_000);
  await suspend(60_000);
  await clock.advance(5_000);
  expect(await values()).toEqual(UP);
  await clock.advance(2_000);
  expect(await values()).toEqual(GONE);
});

test("an expiry is valid only in its leader's term, since the next leader may renew the lease", async () => {
  const propose = vi.spyOn(Proposer.prototype, 'proposeAsLeader');
  onTestFinished(() => propose.mockRestore());
  const { clock, ID } = await withLeases();
  await clock.advance((TTL + 2) * 1_000);
  expect(propose).toHaveBeenCalledWith({ $case: 'leaseRevoke', value: { ID } });
});

test('a renewal that is handled before the first timer after a suspension succeeds', async () => {
  const { clock, host, member, ID } = await withLeases();
  host.process.pause();
  await clock.advance(50);
  const renewed = new Promise((resolve) => host.process.enter(() => resolve(member.leases.keepAlive(ID))));
  await clock.advance(60_000);
  host.process.resume();
  expect(await clock.until(renewed)).toBe(TTL);
});

test('the time for which writes wait for a full disk does not count', async () => {
  const { clock, host, member, values } = await withLeases();
  host.disk.setCapacity(host.disk.used);
  await expect(clock.until(member.put(put('/large', 'x'.repeat(100_000))))).rejects.toThrow('is full');
  await clock.advance(60_000);
  host.disk.setCapacity(Number.POSITIVE_INFINITY);
  await clock.advance(9_000);
  expect(await values()).toEqual(UP);
  await clock.advance(7_000);
  expect(await values()).toEqual(GONE);
});

test('after a stall, the client of a lease that had almost expired has time to reconnect', async () => {
  const { clock, member, ID, suspend } = await withLeases();
  await clock.advance(9_000);
  await suspend(5_000);
  await clock.advance(2_500);
  expect(await clock.until(member.leases.keepAlive(ID))).toBe(TTL);
});

test.each([200, 2_000, 20_000])(
  'leases expire although a stall of %i ms follows every second',
  async (ms) => {
    const { clock, suspend, values } = await withLeases();
    for (let second = 0; second < TTL + 4; second++) {
      await clock.advance(1_000);
      await suspend(ms);
    }
    expect(await values()).toEqual(GONE);
  },
);

test('leases expire on time while entries are always waiting for a slow disk', async () => {
  const { clock, host, member, values } = await withLeases();
  host.disk.setMaxLatency(100);
  for (let ms = 0; ms < (TTL + 2) * 1_000; ms += 20) {
    void member.put(put('/load', 'x'));
    await clock.advance(20);
  }
  expect(await values()).toEqual(GONE);
});

test('the time without a quorum does not count, also if it is too short for an election', async () => {
  const world = new World(1, { profile: 'stalls3' });
  const { clock, machines } = world;
  world.faulty = false;
  for (const machine of machines) machine.start();
  await clock.advance(5_000);
  const leader = world.leader?.member;
  if (leader === undefined) throw new Error('there is no leader');
  const followers = machines.filter((machine) => machine !== world.leader);
  const { ID, header } = await clock.until(leader.leases.grant({ ID: 0n, TTL }));
  for (let second = 0; second < TTL + 2; second++) {
    for (const { process } of followers) process?.pause();
    await clock.advance(800);
    for (const { process } of followers) process?.resume();
    await clock.advance(200);
  }
  const left = await clock.until(leader.leases.timeToLive({ ID, keys: false }));
  expect(left.header?.raftTerm).toBe(header?.raftTerm);
  expect(left.TTL).toBeGreaterThan(0);
  expect(left.TTL).toBeLessThan(TTL - 2);
});
