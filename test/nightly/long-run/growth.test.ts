// Finds leaks: three members repeat the same work with new names, and what they hold after each round must level off.
import { expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { peers } from '../../support/peers.ts';
import { Host } from './host.ts';
import { measureUsage, type Usage } from './usage.ts';
import { Workload } from './workload.ts';

const ROUNDS = 30;
/** The rounds in which modules are loaded and caches fill. */
const WARM_UP_ROUNDS = 10;
/** A bound for a run that hangs. The amount of work is fixed, so a busy machine only takes longer. */
const TIMEOUT_MS = 15 * 60_000;

/** Per round. Memory can't stay quite level, because two bounded histories still fill after the warm-up. */
const MAX_GROWTH: Usage = {
  // The raft log's entries stay in memory, up to 4 MiB.
  storeMemoryKib: 400,
  // Waits remember the last 2,048 changes, with the files that those have removed.
  rendererMemoryKib: 400,
  // Less exact than the two above, but includes the memory of native code.
  residentMemoryKib: 2048,
  descriptors: 0,
  inotifyWatches: 0,
  destinationFiles: 0,
  stateFiles: 0,
  // Records contain numbers, whose lengths vary.
  stateBytes: 100,
  reservedKeys: 0,
  reservedBytes: 20,
  leases: 0,
  metricSeries: 0,
};

/**
 * The median growth in the rounds after the warm-up. A leak shows in most rounds, since all do the same work. A temporary
 * file, or the series of an error that occurs for the first time, shows in only one.
 */
function medianGrowth(values: readonly number[]): number {
  const steps = values.map((value, round) => value - (values[round - 1] ?? 0)).slice(WARM_UP_ROUNDS);
  return steps.toSorted((a, b) => a - b)[(steps.length - 1) >> 1] ?? Number.NaN;
}

/**
 * The growth per round of the lowest value, from the first half of the rounds after the warm-up to the second. The store
 * frees some memory only about once a minute, so its memory rises in most rounds even without a leak.
 */
function growthOfMinimum(values: readonly number[]): number {
  const half = (ROUNDS - WARM_UP_ROUNDS) / 2;
  return (Math.min(...values.slice(-half)) - Math.min(...values.slice(WARM_UP_ROUNDS, -half))) / half;
}

test.skipIf(!peers('nginx', 'haproxy'))(
  'keeps memory, descriptors, state and metrics level while names come and go',
  { timeout: TIMEOUT_MS },
  async () => {
    const cluster = await Cluster.create({
      renders: true,
      // An election on a busy machine could fail a request.
      heartbeatMs: 100,
      electionMs: 5_000,
      args: () => ['--confdir', '.'],
    });
    const hosts = await Promise.all(cluster.members.map((member) => Host.start(member)));
    onTestFinished(() => cluster.close());
    const workload = new Workload(hosts);
    await workload.prepare();

    const histories = new Map(cluster.members.map((member) => [member, [] as Usage[]]));
    for (let round = 0; round < ROUNDS; round++) {
      await workload.round();
      await Promise.all(
        [...histories].map(async ([member, history]) => history.push(await measureUsage(member))),
      );
    }

    const leader = await cluster.leader();
    for (const quantity of Object.keys(MAX_GROWTH) as (keyof Usage)[]) {
      const growth = quantity === 'storeMemoryKib' ? growthOfMinimum : medianGrowth;
      for (const [member, history] of histories) {
        const values = history.map((usage) => usage[quantity]);
        const label = `${quantity} of ${member.name} (${member === leader ? 'leader' : 'follower'})`;
        process.stdout.write(`${label} grew by ${growth(values)} per round: ${values.join(' ')}\n`);
        expect.soft(growth(values), `growth of ${label}`).toBeLessThanOrEqual(MAX_GROWTH[quantity]);
      }
    }
  },
);
