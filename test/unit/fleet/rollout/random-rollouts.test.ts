import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ProcessLeases } from '../../../../src/fleet/registration/process-leases.js';
import { SlotCoordinator } from '../../../../src/fleet/rollout/slot-coordinator.js';
import { sleep } from '../../../../src/lib/io/clock.js';
import { Prng } from '../../../../src/lib/prng.js';
import { VirtualClock } from '../../../sim/clock.js';
import { SimulatedTurnStore } from './fake-slot-store.js';
import { REQUEST } from './slot-request.js';

const IDLE_MS = 20_000;

interface Plan {
  readonly seed: number;
  readonly parallel: number;
  /** By host: how long a change takes, and what happens with revision 1 and later ones. */
  readonly hosts: readonly { readonly takesMs: number; readonly fate: Fate }[];
  /** When a newer change comes, and how long the store doesn't answer. */
  readonly newerAtMs: number | undefined;
  readonly outage: { readonly atMs: number; readonly forMs: number } | undefined;
}

type Fate = 'well' | 'refuses the first change' | 'dies in its first turn';

/** A fleet that rolls out a change. */
class Fleet {
  readonly clock = new VirtualClock();
  readonly store = new SimulatedTurnStore(this.clock);
  readonly revisions: number[];
  newest = 1;
  /** Hosts that are changing or in the time in which they have to stay healthy. */
  changing = 0;
  most = 0;
  /** When the first failure was known to all. */
  haltedAtMs = Number.POSITIVE_INFINITY;
  readonly begun: { readonly revision: number; readonly atMs: number }[] = [];
  readonly #plan: Plan;

  constructor(plan: Plan) {
    this.#plan = plan;
    this.revisions = plan.hosts.map(() => 0);
  }

  /** One host: it asks until it has the newest revision. */
  async run(at: number, untilMs: number): Promise<void> {
    const { clock, store } = this;
    const { seed, parallel } = this.#plan;
    const { takesMs, fate } = this.#plan.hosts[at] ?? { takesMs: 0, fate: 'well' };
    const turns = new SlotCoordinator(() => `host${at}`, {
      store,
      clock,
      random: new Prng(seed + at),
      leases: new ProcessLeases({ pid: at + 1, host: 1, isRunning: () => true }, 0),
    });
    while (clock.monotonicMs() < untilMs) {
      const revision = this.newest;
      if (this.revisions[at] === revision) {
        await sleep(clock, IDLE_MS);
        continue;
      }
      const freed = new AbortController();
      turns.onAvailable(() => freed.abort());
      const asked = { ...REQUEST, revision, observedRevision: revision, parallel };
      const answer = await turns.acquire(asked);
      if (answer.status !== 'granted') {
        await sleep(clock, answer.retryMs, freed.signal);
        continue;
      }
      this.begun.push({ revision, atMs: clock.monotonicMs() });
      this.most = Math.max(this.most, ++this.changing);
      await sleep(clock, takesMs);
      this.changing--;
      if (fate === 'dies in its first turn') return;
      const refuses = fate === 'refuses the first change' && revision === 1;
      if (!refuses) this.revisions[at] = revision;
      await turns.release('web', refuses ? 'refused' : '');
      if (!refuses) continue;
      this.haltedAtMs = Math.min(this.haltedAtMs, clock.monotonicMs());
      // The service isn't told of the same files again.
      while (this.newest === revision && clock.monotonicMs() < untilMs) await sleep(clock, IDLE_MS);
    }
    void turns.close();
  }
}

const plans: fc.Arbitrary<Plan> = fc.record({
  seed: fc.nat(),
  parallel: fc.integer({ min: 1, max: 3 }),
  hosts: fc.array(
    fc.record({
      takesMs: fc.integer({ min: 0, max: 30_000 }),
      fate: fc.constantFrom<Fate>(
        'well',
        'well',
        'well',
        'refuses the first change',
        'dies in its first turn',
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

test('hosts change one after another, and none begins after a failure is known', async () => {
  await fc.assert(
    fc.asyncProperty(plans, async (plan) => {
      const fleet = new Fleet(plan);
      const { clock, store } = fleet;
      const untilMs = clock.monotonicMs() + 1_000_000;
      const hosts = plan.hosts.map((_, at) => fleet.run(at, untilMs));
      const { newerAtMs, outage } = plan;
      if (newerAtMs !== undefined) clock.schedule(newerAtMs, () => (fleet.newest = 2));
      if (outage !== undefined) {
        clock.schedule(outage.atMs, () => (store.condition = 'no quorum'));
        clock.schedule(outage.atMs + outage.forMs, () => (store.condition = 'up'));
      }
      await clock.until(Promise.all(hosts));

      expect(fleet.most).toBeLessThanOrEqual(plan.parallel);
      expect(fleet.begun.filter(({ revision, atMs }) => revision === 1 && atMs > fleet.haltedAtMs)).toEqual(
        [],
      );
      const lives = plan.hosts.map(({ fate }) => fate !== 'dies in its first turn');
      const refuses = plan.hosts.some(({ fate }) => fate === 'refuses the first change');
      // Nothing is lost: the last change reaches every host that lives, unless it was refused.
      if (newerAtMs !== undefined || !refuses)
        expect(fleet.revisions.filter((_, at) => lives[at])).toEqual(
          plan.hosts.filter((_, at) => lives[at]).map(() => fleet.newest),
        );
    }),
  );
}, 120_000);
