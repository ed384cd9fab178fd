import type { Result } from '../result.ts';
import { LivenessCheck } from './check/liveness-check.ts';
import { Nemesis } from './nemesis.ts';
import { World, type WorldOptions } from './world.ts';

/** Longer than any run takes; a run that isn't finished by then hangs. */
const MAX_RUN_MS = 24 * 3_600_000;

/** Runs one seed, until the renderer has recovered from its faults or an invariant is violated. */
export async function runRendererSeed(seed: number, options: WorldOptions = {}): Promise<Result> {
  const world = new World(seed, options);
  const { clock, trace, violations, totals, faults, onError } = world;
  const nemesis = new Nemesis(world);
  const liveness = new LivenessCheck(world);
  const simulate = async (): Promise<void> => {
    world.host.start();
    await nemesis.run();
    nemesis.heal();
    await liveness.run();
  };
  process.on('unhandledRejection', onError);
  await clock.until(Promise.race([simulate(), violations.found]), MAX_RUN_MS).catch(onError);
  process.off('unhandledRejection', onError);
  return {
    seed,
    profile: world.profile,
    violation: violations.first,
    hash: trace.hash,
    virtualMs: clock.monotonicMs(),
    totals: { events: trace.lines, ...totals },
    operations: {},
    faults,
    checks: world.checked,
    exemptions: world.exemptions,
    tail: violations.first === undefined ? [] : trace.tail(),
  };
}
