import { basename, dirname } from 'node:path';
import { systemError } from '../../../src/lib/errors.ts';
import type { RunCommand } from '../../../src/lib/subprocess/types.ts';
import type { OperatingSystem } from '../../../src/services/os/operating-system.ts';
import type { Service, Services } from '../../../src/services/service.ts';
import { createServices } from '../../../src/services/services.ts';
import type { ServiceSpec } from '../../../src/services/types.ts';
import { simulatedDriver } from './driver.ts';
import type { Process } from './process.ts';
import type { SimulatedService } from './service.ts';
import type { World } from './world.ts';

/** The real service layer of one process of confetd, on the simulated processes and with the simulated driver. */
export function servicesOf(world: World, process: Process): Services {
  return createServices(hostOf(world, process), (spec, host, inspector) =>
    simulatedDriver(programOf(world, spec), { world, process, host, inspector }),
  );
}

/** Gives each service the traits of its program, and checks its calls. */
export function checked(services: Services, world: World, process: Process): Services {
  const specs = new WeakMap<ServiceSpec, ServiceSpec>();
  const watched = new WeakMap<Service, Service>();
  return (configured) => {
    const program = programOf(world, configured);
    const spec = specs.get(configured) ?? { ...configured, ...program.spec };
    specs.set(configured, spec);
    const service = services(spec);
    const result = watched.get(service) ?? world.checks.services.watch(service, program, process);
    watched.set(service, result);
    return result;
  };
}

function programOf(world: World, { config = '' }: ServiceSpec): SimulatedService {
  return world.service(basename(dirname(config)));
}

/** Each call takes time and can fail for lack of descriptors, and the process can die before each effect. */
function hostOf(world: World, process: Process): OperatingSystem {
  const { system, checks } = world;
  const dice = world.fork();

  function isShort(name: string): boolean {
    if (world.shortageRate === 0 || !dice.chance(world.shortageRate)) return false;
    world.trace.add('system', `${name}: EMFILE`);
    world.count('failed system calls');
    checks.services.onShortage();
    return true;
  }

  async function call<T>(name: string, perform: () => T): Promise<Awaited<T>> {
    // These read /proc, which is faster than a disk.
    await process.delay(world.latencyMs() / 10);
    if (isShort(name)) throw systemError('EMFILE', name);
    return await perform();
  }

  function fallible<T extends object>(methods: T): T {
    const entries = Object.entries(methods).map(([name, method]) => [
      name,
      (...args: readonly unknown[]) => call(name, () => method(...args)),
    ]);
    return Object.fromEntries(entries);
  }

  /** The only command is `compare DEST`. */
  const compare: RunCommand = async ([, dest = ''], { signal }) => {
    const durationMs = dice.duration(1, 50);
    await process.delay(durationMs, signal);
    const failed = { ok: false, output: '', durationMs };
    if (signal?.aborted === true) return { ...failed, exit: { type: 'cancelled' } };
    if (isShort('compare'))
      return { ...failed, exit: { type: 'notStarted', program: 'compare', error: 'EMFILE' } };
    const { isMoving, loaded, text, believed } = world.file(dest);
    // The model doesn't know what a service has read of a file that is moving. confetd may rely on the answer.
    if (isMoving && loaded !== text) believed.add(text);
    const ok = isMoving || loaded === text;
    return { ok, exit: { type: 'exited', code: ok ? 0 : 1 }, output: '', durationMs };
  };

  return {
    clock: process.rendererClock,
    run: compare,
    launch: (command) => call('launch', () => process.effect(() => system.launch(command))),
    http: system.http,
    processes: {
      ...fallible(system.processes),
      signal(target, signal) {
        if (!process.clock.dead) world.host.beforeEffect();
        if (!process.clock.dead) system.processes.signal(target, signal);
      },
    },
    sockets: fallible(system.sockets),
    files: fallible(system.files),
    accounts: system.accounts,
    hasSystemd: () => system.hasSystemd(),
  };
}
