import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KVService } from '../../../src/proto/generated/etcd_rpc.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { bytes, put, Rpc } from '../../compat/etcd/rpc.ts';
import { Daemon } from '../../support/daemon.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';

const KILLS = Number(process.env.TEST_KILLS ?? (NIGHTLY ? 50 : 10));
const WRITERS = 24;
/** Before each kill, so that the test can't pass vacuously. */
const MIN_WRITES = 10;

interface Acknowledged {
  readonly value: string;
  readonly revision: number;
}

describe('kill -9 under load', () => {
  let daemon: Daemon;
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--no-render'] });
  });
  afterAll(() => daemon?.kill());

  test(`${KILLS} times: no acknowledged write and no revision is lost (TEST_SEED=${SEED})`, {
    timeout: 30_000 + KILLS * 10_000,
  }, async () => {
    const random = new Prng(SEED);
    const all = new Map<string, Acknowledged>();
    let newest = 1;
    let recoveries = 0;

    for (let round = 0; round < KILLS; round++) {
      const rpc = new Rpc(daemon.endpoint);
      const written = new Map<string, Acknowledged>();
      let killed = false;
      let number = 0;
      const writer = async (): Promise<void> => {
        while (!killed) {
          const key = `${round}/${number++}`;
          const value = 'v'.repeat(random.below(2_000)) + key;
          const outcome = await rpc.outcome(KVService.put, put(key, value));
          if (!('response' in outcome)) return;
          written.set(key, { value, revision: outcome.response.header?.revision ?? 0 });
        }
      };
      const writers = Array.from({ length: WRITERS }, () => writer());
      // A busy machine may take longer than the delay to answer at all.
      await expect.poll(() => written.size, { interval: 5 }).toBeGreaterThan(MIN_WRITES);
      // The delay randomizes the moment of the kill.
      await sleep(10 + random.below(200));
      killed = true;
      await daemon.kill();
      await Promise.all(writers);
      rpc.close();

      // Sometimes kill it again during recovery, before it serves clients.
      const restart = daemon.restart();
      if (random.chance(0.15)) {
        await sleep(random.below(400));
        recoveries++;
        await daemon.kill();
        await restart.catch(() => {});
        await daemon.restart();
      } else await restart;

      const after = new Rpc(daemon.endpoint);
      const { kvs, header } = await after.range(`${round}/`, { rangeEnd: bytes(`${round}0`) });
      const found = new Map(kvs.map((kv) => [kv.key.toString(), kv]));
      for (const [key, { value, revision }] of written) {
        const kv = found.get(key);
        expect([key, kv?.modRevision, kv?.value.toString()]).toEqual([key, revision, value]);
        newest = Math.max(newest, revision);
        all.set(key, { value, revision });
      }
      expect(header?.revision).toBeGreaterThanOrEqual(newest);
      newest = header?.revision ?? 0;
      after.close();
    }

    // A watch from revision 1 must deliver each revision once, in order.
    const rpc = new Rpc(daemon.endpoint);
    const watchStream = rpc.watchStream();
    const { watchId } = await watchStream.created({
      key: bytes('\0'),
      rangeEnd: bytes('\0'),
      startRevision: 1,
    });
    await watchStream.waitFor(
      () => (watchStream.events(watchId).length >= newest - 1 ? true : undefined),
      20_000,
    );
    const events = watchStream.events(watchId);
    expect(events.map(({ kv }) => kv?.modRevision)).toEqual(events.map((_, at) => at + 2));
    const byRevision = new Map(events.map(({ kv }) => [kv?.modRevision, kv]));
    for (const [key, { value, revision }] of all) {
      expect(byRevision.get(revision)?.key.toString()).toBe(key);
      expect(byRevision.get(revision)?.value.toString()).toBe(value);
    }
    rpc.close();
    expect(all.size).toBeGreaterThan(KILLS * MIN_WRITES);
    process.stderr.write(
      `${KILLS} kills, ${recoveries} during recovery: ${all.size} acknowledged writes kept\n`,
    );
  });
});
