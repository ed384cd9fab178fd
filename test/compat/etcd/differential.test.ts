import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Prng } from '../../../src/lib/prng.js';
import { NIGHTLY } from '../../support/nightly.js';
import { etcdVersion, peer } from '../../support/peers.js';
import { format, History } from './history.js';
import { RequestGenerator, type Revisions, type Step } from './request-generator.js';
import { bytes, Rpc } from './rpc.js';
import { type Server, startServer } from './servers.js';

/** Set TEST_SEEDS=7 to repeat one seed, or TEST_SEEDS=1,2,3 for several. */
const SEEDS = (process.env.TEST_SEEDS ?? (NIGHTLY ? '1,2,3,4,5,6' : '1,2')).split(',').map(Number);
const STEPS = Number(process.env.TEST_STEPS ?? '400');

/**
 * Sends the same random requests, in the same order, to a real etcd and to confetd. Both have the same cluster and
 * member ID, so whole responses can be compared, headers included.
 */
// If a transaction has several errors, etcd 3.4 reports a different one.
const comparable = peer('etcd') !== undefined && !etcdVersion()?.startsWith('3.4.');

describe.skipIf(!comparable)('random histories get the same responses as from a real etcd', () => {
  let servers: readonly (Server & { stop(): Promise<void> })[];
  let etcd: Rpc;
  let confetd: Rpc;
  // Each test gets new servers, so that the seed alone reproduces a failure.
  beforeEach(async () => {
    servers = await Promise.all([startServer('etcd'), startServer('confetd')]);
    [etcd, confetd] = servers.map(({ endpoint }) => new Rpc(endpoint)) as [Rpc, Rpc];
  });
  afterEach(async () => {
    etcd?.close();
    confetd?.close();
    await Promise.all((servers ?? []).map((server) => server.stop()));
  });

  test.each(SEEDS)('seed %i', async (seed) => {
    const requests = new RequestGenerator(new Prng(seed));
    const [theirs, ours] = await Promise.all([
      History.begin('etcd', etcd),
      History.begin('confetd', confetd),
    ]);
    const revisions = { revision: 1, compacted: 0 };
    const tally: Record<string, number> = {};

    for (let number = 1; number <= STEPS; number++) {
      const step = avoidCompactedRevision(requests.next(revisions), revisions);
      const context = `seed ${seed}, step ${number}, revision ${revisions.revision}: ${format(step)}`;
      const [expected, actual] = await Promise.all([
        theirs.execute(step, revisions),
        ours.execute(step, revisions),
      ]).catch((error) => {
        throw new Error(context, { cause: error });
      });
      expect(actual, context).toEqual(expected);
      count(tally, step, expected);
      advance(revisions, step, expected);
    }

    await Promise.all([theirs.waitForWatches(revisions), ours.waitForWatches(revisions)]);
    theirs.verifyWatches();
    ours.verifyWatches();
    expect(ours.allEvents()).toEqual(theirs.allEvents());
    expect(ours.eventsByWatch()).toEqual(theirs.eventsByWatch());
    expect(await rangeAll(confetd)).toEqual(await rangeAll(etcd));
    // A history in which most requests are rejected proves little.
    if (STEPS >= 400) {
      expect(revisions.revision).toBeGreaterThan(STEPS / 5);
      expect(tally['txn ok']).toBeGreaterThan(STEPS / 20);
      expect(tally['range ok']).toBeGreaterThan(STEPS / 20);
      expect(theirs.eventsByWatch().flatMap(({ events }) => events).length).toBeGreaterThan(STEPS / 8);
    }
    theirs.end();
    ours.end();
  });
});

/** etcd 3.4 drops a deletion at exactly the compacted revision, so watches must not start there. */
function avoidCompactedRevision(step: Step, { compacted }: Revisions): Step {
  if (step.kind !== 'watch' || step.request.startRevision !== compacted || compacted === 0) return step;
  return { ...step, request: { ...step.request, startRevision: compacted + 1 } };
}

function advance(revisions: { revision: number; compacted: number }, step: Step, outcome: unknown): void {
  if (typeof outcome !== 'object' || outcome === null || !('response' in outcome)) return;
  const { header } = outcome.response as { header?: { revision: number } };
  revisions.revision = Math.max(revisions.revision, header?.revision ?? 0);
  if (step.kind === 'compact') revisions.compacted = step.request.revision;
}

function count(tally: Record<string, number>, step: Step, outcome: unknown): void {
  const isRejected = typeof outcome === 'object' && outcome !== null && 'code' in outcome;
  const name = `${step.kind} ${isRejected ? 'rejected' : 'ok'}`;
  tally[name] = (tally[name] ?? 0) + 1;
}

function rangeAll(rpc: Rpc): Promise<unknown> {
  return rpc.range('\0', { rangeEnd: bytes('\0') });
}
