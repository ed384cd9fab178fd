import { beforeAll, describe, expect, test } from 'vitest';
import { NIGHTLY } from '../support/nightly.js';
import { compile, simulate } from './compiled.js';
import { FAILED_SEEDS } from './failed-seeds.js';
import { PLANTED } from './planted/all.js';

const SEEDS = NIGHTLY ? 200 : 40;
/** New ones each night: add a seed that finds something to failed-seeds.ts. */
const FROM = NIGHTLY ? Math.floor(Date.now() / 1_000) * SEEDS : 0;
const REPEATED = 20;
/** One for each kind of check, all found by one of their first seeds; at night, every fault is planted. */
const PLANTED_ALWAYS = [
  'acknowledge before sync',
  'show half an entry',
  'expire a lease on a follower',
  'count a stall against leases',
  'read without the heartbeat round',
];
const HUNTED = NIGHTLY ? PLANTED.map(({ name }) => name) : PLANTED_ALWAYS;
const ROLLOUTS = NIGHTLY ? 60 : 4;
const STALLS = NIGHTLY ? 60 : 4;
const TIMEOUT_MS = NIGHTLY ? 3_600_000 : 900_000;

beforeAll(compile, TIMEOUT_MS);

type Simulated = Awaited<ReturnType<typeof simulate>>;

/** The run of all seeds, which two tests need. */
let allSeeds: Promise<Simulated> | undefined;
function runAllSeeds(): Promise<Simulated> {
  allSeeds ??= simulate('--seeds', String(SEEDS), '--from', String(FROM), '--hashes');
  return allSeeds;
}

/** Seed → profile and hash of its trace. */
function hashesOf({ output }: Simulated): ReadonlyMap<number, string> {
  return new Map(
    [...output.matchAll(/^(\d+) (\w+ [0-9a-f]{8})$/gm)].map(([, seed, hash = '']) => [Number(seed), hash]),
  );
}

describe('a whole cluster under virtual time', () => {
  test(
    `${SEEDS} seeds find nothing`,
    async () => {
      const { output, failed } = await runAllSeeds();
      console.log(`seeds ${FROM} to ${FROM + SEEDS - 1}: ${output.trim().split('\n').at(-1)}`);
      expect(failed, output).toBe(false);
    },
    TIMEOUT_MS,
  );

  test(
    `${ROLLOUTS} seeds of hosts that change one after another find nothing`,
    async () => {
      const seeds = ['--seeds', String(ROLLOUTS), '--from', String(FROM)];
      const { output, failed } = await simulate('--profile', 'rollouts', ...seeds);
      expect(failed, output).toBe(false);
    },
    TIMEOUT_MS,
  );

  test.each(['stalls1', 'stalls3'])(
    `${STALLS} seeds of %s, in which all members are paused at once, find nothing`,
    async (profile) => {
      const seeds = ['--seeds', String(STALLS), '--from', String(FROM)];
      const { output, failed } = await simulate('--profile', profile, ...seeds);
      expect(failed, output).toBe(false);
    },
    TIMEOUT_MS,
  );

  test.runIf(NIGHTLY)(
    'seeds that have found something find nothing any more',
    async () => {
      for (const profile of new Set(FAILED_SEEDS.map((each) => each.profile))) {
        const seeds = FAILED_SEEDS.filter((each) => each.profile === profile);
        const { output, failed } = await simulate(
          ...['--profile', profile, ...seeds.flatMap(({ seed }) => ['--seed', String(seed)])],
        );
        expect(failed, `${seeds.map(({ seed, found }) => `${seed}: ${found}`).join('\n')}\n${output}`).toBe(
          false,
        );
      }
    },
    TIMEOUT_MS,
  );

  test.runIf(NIGHTLY)(
    `${REPEATED} seeds have the same trace again, whatever ran before them`,
    async () => {
      // The last seeds of the long run are the first ones of this.
      const from = FROM + SEEDS - REPEATED;
      const first = hashesOf(await runAllSeeds());
      const again = hashesOf(await simulate('--seeds', String(REPEATED), '--from', String(from), '--hashes'));
      expect(again.size).toBe(REPEATED);
      for (const [seed, hash] of again) expect(first.get(seed), `seed ${seed}`).toBe(hash);
    },
    TIMEOUT_MS,
  );

  test(
    `each of ${HUNTED.length} planted faults is found`,
    async () => {
      const { output, failed } = await simulate(...HUNTED.flatMap((name) => ['--plant', name]));
      console.log(output);
      expect(failed, output).toBe(false);
      for (const name of HUNTED) expect(output).toContain(`${name}: found by seed`);
    },
    TIMEOUT_MS,
  );
});
