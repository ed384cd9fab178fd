import { readFileSync } from 'node:fs';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Prng } from '../../../src/store/raft/prng.ts';
import type { RealEtcd } from '../../support/etcd.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { etcdVersion, peer } from '../../support/peers.ts';
import { avoidExceptions, EXCEPTIONS, ROWS } from './exceptions.ts';
import { format, History } from './history.ts';
import { RequestGenerator, type Revisions, type Step } from './request-generator.ts';
import { type Server, startReference, startServer } from './servers.ts';

const FIXED_SEEDS = [1, 2];
/** Set TEST_SEEDS=7 to repeat one seed, or TEST_SEEDS=1,2,3 for several. Even seeds enable authentication. */
const SEEDS = process.env.TEST_SEEDS?.split(',').map(Number) ?? (NIGHTLY ? newSeeds(12) : FIXED_SEEDS);
const STEPS = Number(process.env.TEST_STEPS ?? (NIGHTLY ? '1500' : '600'));

function newSeeds(count: number): number[] {
  return Array.from({ length: count }, (_, at) => SEED * count + at);
}

test('each exception is a row of the table of differences', () => {
  const page = readFileSync('docs/reference/compatibility/etcd.md', 'utf8');
  expect(ROWS.filter((row) => !page.includes(`\n| ${row}`))).toEqual([]);
});

/**
 * Sends the same random requests, in the same order, to a real etcd and to confetd. Both have the same cluster and
 * member ID, so whole responses can be compared, headers included. Older versions of etcd answer differently.
 */
describe.skipIf(peer('etcd') === undefined || !etcdVersion()?.startsWith('3.6.'))('confetd and etcd', () => {
  let etcd: RealEtcd;
  let servers: readonly (Server & { stop(): Promise<void> })[] = [];
  let histories: readonly History[] = [];
  // Each test gets new servers, so that the seed alone reproduces a failure.
  beforeEach(async () => {
    const started = await Promise.all([startReference(), startServer('confetd')]);
    [etcd] = started;
    servers = started;
  });
  afterEach(async () => {
    for (const history of histories) history.end();
    await Promise.all(servers.map((server) => server.stop()));
  });

  async function begin(hasUsers: boolean): Promise<readonly [theirs: History, ours: History]> {
    histories = await Promise.all(servers.map((server) => History.begin(server, hasUsers)));
    return histories as [History, History];
  }

  test.for(SEEDS)(
    'give the same responses and events: seed %i',
    { timeout: 60_000 + 200 * STEPS },
    async (seed, { skip }) => {
      const hasUsers = seed % 2 === 0;
      const requests = new RequestGenerator(new Prng(seed), hasUsers);
      const [theirs, ours] = await begin(hasUsers);
      const tally = new Map<string, number>();
      let revisions = EMPTY_STORE;

      for (let number = 1; number <= STEPS; number++) {
        const step = avoidExceptions(requests.next(revisions), revisions);
        const context = `seed ${seed}, step ${number}, revision ${revisions.revision}: ${format(step)}`;
        const [expected, actual] = await Promise.all([
          theirs.execute(step, revisions),
          ours.execute(step, revisions),
        ]).catch((error) => {
          throw new Error(context, { cause: error });
        });
        // etcd 3.6.17 exits with a fatal error in rare histories, and leaves nothing to compare the rest with.
        if (isUnavailable(expected) && !isUnavailable(actual) && !FIXED_SEEDS.includes(seed))
          skip(await etcd.exitsWithin(5_000), `etcd has exited in step ${number}`);
        expect(actual, context).toEqual(expected);
        const name = `${step.caller} ${step.kind} ${isRejected(expected) ? 'rejected' : 'ok'}`;
        tally.set(name, (tally.get(name) ?? 0) + 1);
        revisions = advance(revisions, step, expected);
      }

      await Promise.all([theirs.waitForWatches(revisions), ours.waitForWatches(revisions)]);
      theirs.verifyWatches();
      ours.verifyWatches();
      expect(ours.allEvents()).toEqual(theirs.allEvents());
      expect(ours.eventsByWatch()).toEqual(theirs.eventsByWatch());
      expect(await ours.allKeys()).toEqual(await theirs.allKeys());

      // A history in which most requests are rejected proves little.
      if (STEPS < 600) return;
      expect(revisions.revision).toBeGreaterThan(STEPS / 8);
      expect(theirs.eventsByWatch().flatMap(({ events }) => events).length).toBeGreaterThan(STEPS / 8);
      const frequent = [
        'root txn ok',
        'root range ok',
        ...(hasUsers ? ['user put ok', 'user put rejected'] : []),
      ];
      for (const name of frequent) expect(tally.get(name), name).toBeGreaterThan(STEPS / 100);
    },
  );

  test('differ in each request that the random ones avoid', async () => {
    const [theirs, ours] = await begin(true);
    let revisions = EMPTY_STORE;
    for (const { row, example } of EXCEPTIONS) {
      for (const step of example) {
        const expected = await theirs.execute(step, revisions);
        const actual = await ours.execute(step, revisions);
        if (step !== example.at(-1)) expect(actual, row).toEqual(expected);
        else {
          expect(actual, row).not.toEqual(expected);
          expect(avoidExceptions(step, revisions), row).not.toEqual(step);
        }
        revisions = advance(revisions, step, expected);
      }
    }
  });
});

const EMPTY_STORE: Revisions = { revision: 1, compacted: 0, compactions: [] };

function advance(before: Revisions, step: Step, outcome: unknown): Revisions {
  if (typeof outcome !== 'object' || outcome === null || !('response' in outcome)) return before;
  const { header } = outcome.response as { header?: { revision: number } };
  const revision = Math.max(before.revision, header?.revision ?? 0);
  if (step.kind !== 'compact') return { ...before, revision };
  const compacted = step.request.revision;
  return { revision, compacted, compactions: [...before.compactions, compacted] };
}

function isRejected(outcome: unknown): outcome is { readonly code: unknown } {
  return typeof outcome === 'object' && outcome !== null && 'code' in outcome;
}

function isUnavailable(outcome: unknown): boolean {
  return isRejected(outcome) && outcome.code === status.UNAVAILABLE;
}
