import { expect, test } from 'vitest';
import { PutRequest, RangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { SimHost } from '../../../sim/host.ts';
import { repeats } from '../../../support/nightly.ts';

const none = Buffer.alloc(0);
const key = Buffer.from('/k');
const put = { ...PutRequest.decode(none), key, value: Buffer.from('v') };
const get = { ...RangeRequest.decode(none), key };

/** Kills a start at a disk operation, restarts, writes and loses power. Returns false if the start completed first. */
async function survives(step: number, seed: number): Promise<boolean> {
  const clock = new VirtualClock();
  const host = new SimHost(clock, seed);
  const killed = host.disk.crashAtStep(step);
  const first = host.start();
  const ended = await clock.until(Promise.race([killed.then(() => 'killed'), first.then(() => 'started')]));
  if (ended === 'started') return false;
  host.crashProcess();
  const second = await clock.until(host.start());
  await clock.until(second.put(put));
  host.losePower();
  const third = await clock.until(host.start());
  const { kvs } = await clock.until(third.range(get));
  expect(kvs[0]?.value.toString(), `killed at step ${step}, seed ${seed}`).toBe('v');
  return true;
}

test('a restart syncs what a killed start has left, so that a power loss cannot undo it', async () => {
  for (let step = 1; ; step++) {
    for (let seed = 1; seed <= repeats(8); seed++) {
      if (await survives(step, seed)) continue;
      expect(step).toBeGreaterThan(20);
      return;
    }
  }
});
