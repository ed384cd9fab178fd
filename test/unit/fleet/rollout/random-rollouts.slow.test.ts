import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sleep } from '../../../../src/lib/io/clock.ts';
import { put } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';
import { REPORT, REQUEST } from './slot-request.ts';
import { coordinator } from './support.ts';

const IDLE_MS = 20_000;
const RUN_MS = 900_000;

interface Plan {
  readonly parallel: number;
  /** By host: how long a change takes, and what happens with the first change and later ones. */
  readonly hosts: readonly { readonly durationMs: number; readonly fate: Fate }[];
  /** When a newer change comes, and how long the store is unavailable. */
  readonly newerAtMs: number | undefined;
  readonly outage: { readonly atMs: number; readonly forMs: number } | undefined;
}

type Fate = 'healthy' | 'rejects the first change' | 'dies in its first slot';

/** Rolls out the changes of a plan, and returns what has happened. */
async function rollOut({ parallel, hosts, newerAtMs, outage }: Plan) {
  const { clock, member, connect } = await fleetStore();
  const change = async (): Promise<number> => (await member.put(put('/web/a', 'x'))).header?.revision ?? 0;
  const first = await clock.until(change());
  const connection = connect();
  const untilMs = clock.monotonicMs() + RUN_MS;
  const result = { newest: first, revisions: hosts.map(() => 0), maxChanging: 0, startsAfterHalt: 0 };
  let changing = 0;
  let isHalted = false;

  /** One host: it requests slots until it has the newest revision. */
  const run = async ({ durationMs, fate }: Plan['hosts'][number], index: number): Promise<void> => {
    const { slots, session } = coordinator(connection.api, clock, { name: `host${index}`, host: index + 1 });
    // The service doesn't get the same files again.
    for (let tried = 0; clock.monotonicMs() < untilMs;) {
      const revision = result.newest;
      const available = new AbortController();
      slots.onAvailable(() => available.abort());
      const request = { ...REQUEST, revision, observedRevision: revision, parallel };
      const decision = tried === revision ? undefined : await slots.acquire(request);
      if (decision?.status !== 'granted') {
        await sleep(clock, decision?.retryMs ?? IDLE_MS, available.signal);
        continue;
      }
      tried = revision;
      if (isHalted && revision === first) result.startsAfterHalt++;
      result.maxChanging = Math.max(result.maxChanging, ++changing);
      await sleep(clock, durationMs);
      changing--;
      if (fate === 'dies in its first slot') break;
      const rejects = fate === 'rejects the first change' && revision === first;
      if (!rejects) result.revisions[index] = revision;
      const failure = { type: 'failed', reason: 'rejected', dests: ['/x'], isInPlace: false } as const;
      await slots.report({ ...REPORT, revision, outcome: rejects ? failure : { type: 'passed' } });
      isHalted ||= rejects;
    }
    await session.close();
  };

  if (newerAtMs !== undefined)
    clock.schedule(newerAtMs, () => void change().then((revision) => (result.newest = revision)));
  if (outage !== undefined) {
    clock.schedule(outage.atMs, () => connection.cut());
    clock.schedule(outage.atMs + outage.forMs, () => connection.restore());
  }
  await clock.until(Promise.all(hosts.map(run)));
  return result;
}

const plans: fc.Arbitrary<Plan> = fc.record({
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
    fc.property(plans, async (plan) => {
      const { newest, revisions, maxChanging, startsAfterHalt } = await rollOut(plan);
      expect(maxChanging).toBeLessThanOrEqual(plan.parallel);
      expect(startsAfterHalt).toBe(0);
      const rejects = plan.hosts.some(({ fate }) => fate === 'rejects the first change');
      const ofSurvivors = revisions.filter(
        (_, index) => plan.hosts[index]?.fate !== 'dies in its first slot',
      );
      // Nothing is lost: the last change reaches every host that survives, unless it was rejected.
      if (plan.newerAtMs !== undefined || !rejects)
        expect(ofSurvivors).toEqual(ofSurvivors.map(() => newest));
    }),
    { numRuns: 25 },
  );
}, 120_000);
