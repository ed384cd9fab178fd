import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { NIGHTLY, SEED } from '../support/nightly.ts';
import { PLANTED_BUGS } from './planted/all.ts';
import { HOOK_INVARIANTS, INVARIANTS } from './renderer/check/invariants.ts';

const SEEDS = NIGHTLY ? 200 : 40;
/** Each night has new seeds. README.md says what to do if one fails. */
const FROM = NIGHTLY ? SEED * SEEDS : 0;
const REPEATED = NIGHTLY ? 20 : 4;
/** One for each kind of check, all found by one of their first seeds; at night, every bug is planted. */
const PLANTED_ALWAYS = [
  'acknowledge before sync',
  'expose a partially applied entry',
  'expire a lease on a follower',
  'count a stall against leases',
  'read without the heartbeat round',
  'report progress before the start of a watcher',
  'repair edits when asked for the status',
  'call a running service stopped',
  "ignore every file's problem in a wait for all files",
  'refuse no change',
];
const BUGS = NIGHTLY ? PLANTED_BUGS.map(({ name }) => name) : PLANTED_ALWAYS;
const ROLLOUTS = NIGHTLY ? 60 : 4;
const STALLS = NIGHTLY ? 60 : 4;
const REPLACEMENTS = NIGHTLY ? 60 : 2;
const RENDERER_SEEDS = NIGHTLY ? 10_000 : 300;
const HOOK_SEEDS = NIGHTLY ? 2_000 : 40;
/** Only a bound for a hang. At night, the seeds of the renderer need 80 minutes of processor time. */
const TIMEOUT_MS = 3 * 3_600_000;

const run = promisify(execFile);
const ROOT = new URL('../../', import.meta.url).pathname;
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;
/** A larger young generation saves time, for the same traces. */
const NODE_FLAGS = ['--min-semi-space-size=32', '--max-semi-space-size=32'];

/** Runs the simulator like `npm run sim`, on all cores. The output contains the lines of failing seeds. */
async function simulate(...args: readonly string[]): Promise<{ output: string; failed: boolean }> {
  try {
    const { stdout } = await run(process.execPath, [...NODE_FLAGS, 'test/sim/main.ts', ...args], {
      cwd: ROOT,
      maxBuffer: MAX_OUTPUT_BYTES,
    });
    return { output: stdout, failed: false };
  } catch (error) {
    const { stdout = '', stderr = '' } = error as { stdout?: string; stderr?: string };
    return { output: stdout + stderr, failed: true };
  }
}

type Simulated = Awaited<ReturnType<typeof simulate>>;

/** The run of all seeds, which two tests need. */
let allSeeds: Promise<Simulated> | undefined;
function runAllSeeds(): Promise<Simulated> {
  allSeeds ??= simulate('--seeds', String(SEEDS), '--from', String(FROM), '--hashes');
  return allSeeds;
}

/** Seed → profile and hash of its trace. */
function parseHashes({ output }: Simulated): ReadonlyMap<number, string> {
  return new Map(
    [...output.matchAll(/^(\d+) (\w+ [0-9a-f]{8})$/gm)].map(([, seed, hash = '']) => [Number(seed), hash]),
  );
}

describe('a whole cluster under virtual time', () => {
  test(
    `${SEEDS} seeds violate no invariant`,
    async () => {
      const { output, failed } = await runAllSeeds();
      console.log(`seeds ${FROM} to ${FROM + SEEDS - 1}: ${output.trim().split('\n').at(-1)}`);
      expect(failed, output).toBe(false);
    },
    TIMEOUT_MS,
  );

  test.each(['rollouts', 'waits'])(
    `${ROLLOUTS} seeds of %s on a fleet of hosts violate no invariant`,
    async (profile) => {
      const seeds = ['--seeds', String(ROLLOUTS), '--from', String(FROM)];
      const { output, failed } = await simulate('--profile', profile, ...seeds);
      expect(failed, output).toBe(false);
    },
    TIMEOUT_MS,
  );

  test.each(['stalls1', 'stalls3'])(
    `${STALLS} seeds of %s, in which all members are paused at once, violate no invariant`,
    async (profile) => {
      const seeds = ['--seeds', String(STALLS), '--from', String(FROM)];
      const { output, failed } = await simulate('--profile', profile, ...seeds);
      expect(failed, output).toBe(false);
    },
    TIMEOUT_MS,
  );

  test.each(['replacements', 'joins'])(
    `${REPLACEMENTS} seeds of %s, in which one member after another is replaced, violate no invariant`,
    async (profile) => {
      const seeds = ['--seeds', String(REPLACEMENTS), '--from', String(FROM)];
      const { output, failed } = await simulate('--profile', profile, ...seeds);
      expect(failed, output).toBe(false);
    },
    TIMEOUT_MS,
  );

  test(
    `${REPEATED} seeds have the same trace again, whatever ran before them`,
    async () => {
      // The last seeds of the long run are the first ones of this.
      const from = FROM + SEEDS - REPEATED;
      const first = parseHashes(await runAllSeeds());
      const again = parseHashes(
        await simulate('--seeds', String(REPEATED), '--from', String(from), '--hashes'),
      );
      expect(again.size).toBe(REPEATED);
      for (const [seed, hash] of again) expect(first.get(seed), `seed ${seed}`).toBe(hash);
    },
    TIMEOUT_MS,
  );

  test(
    `each of ${BUGS.length} planted bugs is found`,
    async () => {
      const { output, failed } = await simulate(...BUGS.flatMap((name) => ['--plant', name]));
      console.log(output);
      expect(failed, output).toBe(false);
      for (const name of BUGS) expect(output).toContain(`${name}: found by seed`);
    },
    TIMEOUT_MS,
  );
});

describe('the renderer under virtual time', () => {
  test.each([
    [RENDERER_SEEDS, 'renderer', INVARIANTS],
    [HOOK_SEEDS, 'hooks', HOOK_INVARIANTS],
  ])(
    '%i seeds of the profile %s violate no invariant, and check each of them',
    async (count, profile, invariants: readonly string[]) => {
      const from = NIGHTLY ? SEED * count : 0;
      const seeds = ['--seeds', String(count), '--from', String(from)];
      const { output, failed } = await simulate('--profile', profile, ...seeds);
      console.log(`seeds from ${from}: ${output.trim().split('\n').at(-1)}`);
      expect(failed, output).toBe(false);
      const [, checks = ''] = output.split('; checks: ');
      expect(invariants.filter((name) => !new RegExp(`[1-9]\\d* ${name}`).test(checks))).toEqual([]);
    },
    TIMEOUT_MS,
  );
});
