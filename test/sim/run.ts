import { LivenessCheck } from './check/liveness-check.ts';
import { OrderCheck } from './check/order-check.ts';
import { checkRegisters } from './check/register-check.ts';
import { checkResponses } from './check/response-check.ts';
import { KvClient } from './clients/kv-client.ts';
import { LeaseClient } from './clients/lease-client.ts';
import { V2Client } from './clients/v2-client.ts';
import { WatchClient } from './clients/watch-client.ts';
import { randomBulkRequest } from './clients/workload.ts';
import { Nemesis } from './faults/nemesis.ts';
import { limitLogMemory } from './log-memory.ts';
import { runRendererSeed } from './renderer/run.ts';
import { HOOKS_PROFILE, RENDERER_PROFILE, type WorldOptions as RendererOptions } from './renderer/world.ts';
import type { Result } from './result.ts';
import './long-entries.ts';
import { Fleet } from './fleet/fleet.ts';
import { observe } from './observe.ts';
import { World, type WorldOptions } from './world.ts';

/** Longer than any run takes; a run that isn't finished by then hangs. */
const MAX_RUN_MS = 400_000;
const SLICE_MS = 50;
/** Number of clients that work on many keys at once. */
const BULK_CLIENTS = 1;

/** Runs one seed from the first start to the last check. */
export async function runSeed(seed: number, options: WorldOptions & RendererOptions = {}): Promise<Result> {
  if (options.profile === RENDERER_PROFILE || options.profile === HOOKS_PROFILE)
    return runRendererSeed(seed, options);
  const world = new World(seed, options);
  const onError = (error: unknown) =>
    world.violations.add(
      'nothing throws',
      error instanceof Error ? (error.stack ?? error.message) : String(error),
    );
  observe(world.observer());
  limitLogMemory(world.tuning.logMemoryBytes);
  process.on('unhandledRejection', onError);
  try {
    await simulate(world, onError);
    if (world.violations.first === undefined) checkHistory(world);
  } catch (error) {
    onError(error);
  } finally {
    process.off('unhandledRejection', onError);
    observe(undefined);
  }
  const { trace, violations, counters, profile, clock, log, history } = world;
  return {
    seed,
    profile: profile.name,
    violation: violations.first,
    hash: trace.hash,
    virtualMs: clock.monotonicMs(),
    totals: {
      events: trace.lines,
      elections: log.elections,
      crashes: counters.crashes,
      'members halted': counters.halts,
      'snapshots installed': counters.installs,
      revisions: history.model.head,
      'revisions delivered to watchers': counters.watched,
    },
    operations: counters.outcomes,
    faults: counters.faults,
    tail: violations.first === undefined ? [] : trace.tail(),
  };
}

/** Runs members, clients and faults until the cluster has recovered or an invariant is violated. */
async function simulate(world: World, onError: (error: unknown) => void): Promise<void> {
  const { profile, clock, violations } = world;
  const nemesis = new Nemesis(world);
  const liveness = new LivenessCheck(world, nemesis);
  const create = <T>(count: number, factory: (number: number) => T) =>
    Array.from({ length: count }, (_, at) => factory(at + 1));
  const kvClients = create(profile.clients, (number) => new KvClient(world, `c${number}`));
  const bulk = create(BULK_CLIENTS, (number) => new KvClient(world, `b${number}`, randomBulkRequest));
  const watchers = create(profile.watchers, (number) => new WatchClient(world, `w${number}`));
  const leaseClients = create(profile.leaseClients, (number) => new LeaseClient(world, `h${number}`));
  const v2Clients = create(profile.v2Clients, (number) => new V2Client(world, `p${number}`));
  // Created last, so that it doesn't change the seeds of the other generators.
  const fleet = profile.hosts === 0 ? undefined : new Fleet(world);
  for (const machine of world.machines) machine.start();
  let isDone = false;
  for (const client of [...kvClients, ...bulk, ...watchers, ...leaseClients, ...v2Clients])
    client.run().catch(onError);
  fleet?.run().catch(onError);
  nemesis
    .run()
    .then(async () => {
      if (fleet === undefined) return;
      nemesis.healAll();
      await fleet.checkConvergence();
    })
    .then(() => liveness.run(watchers))
    .catch(onError)
    .finally(() => {
      isDone = true;
    });
  while (!isDone && violations.first === undefined) {
    await clock.advance(SLICE_MS);
    if (clock.monotonicMs() > MAX_RUN_MS) violations.add('the cluster recovers', 'the run does not end');
  }
  world.clientsRunning = false;
  world.watchersRunning = false;
}

/** Runs the checks that need the complete history. */
function checkHistory(world: World): void {
  const { violations, history, operations } = world;
  const order = new OrderCheck(violations, history.model);
  order.indexEffects();
  order.check(operations);
  checkResponses(violations, history.model, operations);
  checkRegisters(violations, operations);
}
