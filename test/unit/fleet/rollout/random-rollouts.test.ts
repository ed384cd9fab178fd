import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ProcessLeases } from '../../../../src/fleet/registration/process-leases.js';
import { SlotCoordinator } from '../../../../src/fleet/rollout/slot-coordinator.js';
import { sleep } from '../../../../src/lib/io/clock.js';
import { Prng } from '../../../../src/lib/prng.js';
import { VirtualClock } from '../../../sim/clock.js';
import { SimulatedSlotStore } from './fake-slot-store.js';
import { REQUEST } from './slot-request.js';

const IDLE_MS = 20_000;

interface Plan {
  readonly seed: number;
  readonly parallel: number;
  /** By host: how long a change takes, and what happens with revision 1 and later ones. */
  readonly hosts: readonly { readonly durationMs: number; readonly fate: Fate }[];
  /** When a newer change comes, and how long the store is unavailable. */
  readonly newerAtMs: number | undefined;
  readonly outage: { readonly atMs: number; readonly forMs: number } | undefined;
}

type Fate = 'healthy' | 'rejects the first change' | 'dies in its first slot';

/** A fleet that rolls out a change. */
class Fleet {
  readonly clock = new VirtualClock();
  readonly store = new SimulatedSlotStore(this.clock);
  readonly revisions: number[];
  newest = 1;
  /** Number of hosts that hold a slot. */
  changing = 0;
  maxChanging = 0;
  /** When the first failure was known to all. */
  haltedAtMs = Number.POSITIVE_INFINITY;
  readonly started: { readonly revision: number; readonly atMs: number }[] = [];
  readonly #plan: Plan;

  constructor(plan: Plan) {
    this.#plan = plan;
    this.revisions = plan.hosts.map(() => 0);
  }

  /** One host: it requests slots until it has the newest revision. */
  async run(index: number, untilMs: number): Promise<void> {
    const { clock, store } = this;
    const { seed, parallel } = this.#plan;
    const { durationMs, fate } = this.#plan.hosts[index] ?? { durationMs: 0, fate: 'healthy' };
    const slots = new SlotCoordinator(() => `host${index}`, {
      store,
      clock,
      random: new Prng(seed + index),
      leases: new ProcessLeases({ pid: index + 1, host: 1, isRunning: () => true }, 0),
    });
    while (clock.monotonicMs() < untilMs) {
      const revision = this.newest;
      if (this.revisions[index] === revision) {
        await sleep(clock, IDLE_MS);
        continue;
      }
      const available = new AbortController();
      slots.onAvailable(() => available.abort());
      const request = { ...REQUEST, revision, observedRevision: revision, parallel };
      const decision = await slots.acquire(request);
      if (decision.status !== 'granted') {
        await sleep(clock, decision.retryMs, available.signal);
        continue;
      }
      this.started.push({ revision, atMs: clock.monotonicMs() });
      this.maxChanging = Math.max(this.maxChanging, ++this.changing);
      await sleep(clock, durationMs);
      this.changing--;
      if (fate === 'dies in its first slot') return;
      const rejects = fate === 'rejects the first change' && revision === 1;
      if (!rejects) this.revisions[index] = revision;
      await slots.release('web', rejects ? 'rejected' : '');
      if (!rejects) continue;
      this.haltedAtMs = Math.min(this.haltedAtMs, clock.monotonicMs());
      // The service doesn't get the same files again.
      while (this.newest === revision && clock.monotonicMs() < untilMs) await sleep(clock, IDLE_MS);
    }
    void slots.close();
  }
}

const plans: fc.Arbitrary<Plan> = fc.record({
  seed: fc.nat(),
  parallel: fc.integer({ min: 1, max: 3 }),
  hosts: fc.array(
    fc.record({
      durationMs: fc.integer({ min: 0, max: 30_000 }),
      fate: fc.constantFrom<Fate>(
        'healthy',
        'healthy',
        'healthy',
        'rejects the first change',
        'dies in its first slot',
      ),
    }),
    { minLength: 1, maxLength: 6 },
  ),
  newerAtMs: fc.option(fc.integer({ min: 0, max: 200_000 }), { nil: undefined }),
  outage: fc.option(
    fc.record({ atMs: fc.integer({ min: 0, max: 100_000 }), forMs: fc.integer({ min: 1, max: 60_000 }) }),
    { nil: undefined },
  ),
});

test('at most `parallel` hosts change at a time, and none starts after a failure is recorded', async () => {
  await fc.assert(
    fc.asyncProperty(plans, async (plan) => {
      const fleet = new Fleet(plan);
      const { clock, store } = fleet;
      const untilMs = clock.monotonicMs() + 1_000_000;
      const hosts = plan.hosts.map((_, index) => fleet.run(index, untilMs));
      const { newerAtMs, outage } = plan;
      if (newerAtMs !== undefined) clock.schedule(newerAtMs, () => (fleet.newest = 2));
      if (outage !== undefined) {
        clock.schedule(outage.atMs, () => (store.condition = 'no quorum'));
        clock.schedule(outage.atMs + outage.forMs, () => (store.condition = 'up'));
      }
      await clock.until(Promise.all(hosts));

      expect(fleet.maxChanging).toBeLessThanOrEqual(plan.parallel);
      expect(fleet.started.filter(({ revision, atMs }) => revision === 1 && atMs > fleet.haltedAtMs)).toEqual(
        [],
      );
      const survives = plan.hosts.map(({ fate }) => fate !== 'dies in its first slot');
      const rejects = plan.hosts.some(({ fate }) => fate === 'rejects the first change');
      // Nothing is lost: the last change reaches every host that survives, unless it was rejected.
      if (newerAtMs !== undefined || !rejects)
        expect(fleet.revisions.filter((_, index) => survives[index])).toEqual(
          plan.hosts.filter((_, index) => survives[index]).map(() => fleet.newest),
        );
    }),
  );
}, 120_000);
