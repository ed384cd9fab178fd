import type { StartInspector } from '../../../src/services/check/inspector.ts';
import type { Driver, RuntimeUpdate } from '../../../src/services/drivers/driver.ts';
import type { OperatingSystem } from '../../../src/services/os/operating-system.ts';
import { createProofStrategy } from '../../../src/services/proof/select.ts';
import type { FileAddress } from '../../../src/services/recipe/addresses.ts';
import type { FileChange } from '../../../src/services/types.ts';
import { mainFileOf } from './confd.ts';
import { BUSY_PORT, hasDefect, parse, startupSettingOf } from './content.ts';
import type { Process } from './process.ts';
import type { SimulatedService } from './service.ts';
import type { World } from './world.ts';

interface DriverDeps {
  readonly world: World;
  readonly process: Process;
  readonly host: OperatingSystem;
  readonly inspector: StartInspector;
}

/** Reads the simulated files for the service layer. The proofs are the real ones. */
export function simulatedDriver(
  service: SimulatedService,
  { world, process, host, inspector }: DriverDeps,
): Driver {
  const dice = world.fork();
  const { port } = service;

  /** It can't tell whether the service has `before`. Any fault but that of the checks cuts it off. */
  function updateOf(files: readonly FileChange[]): RuntimeUpdate {
    const needsCheck = dice.chance(0.3);
    const send = (): boolean => {
      if (service.state !== 'running' || service.fault === 'unreachable') return false;
      world.checks.services.onAction(service, needsCheck ? 'update' : 'unchecked update');
      const isWhole = service.fault === undefined || service.fault === 'failing';
      for (const { dest, before, after } of isWhole ? files : files.slice(0, dice.below(files.length + 1))) {
        const file = world.file(dest);
        // The model doesn't know what a service has read of a file that is moving.
        const fits = file.isMoving || [before, after].some((content) => content?.toString() === file.loaded);
        file.load(fits ? after?.toString() : `an update of ${file.loaded}`);
        world.trace.add(service.name, `is updated to ${file.loaded}`);
        if (isWhole) world.checks.files.onVerified(file, after?.toString());
      }
      world.checks.rejections.onInput();
      return isWhole;
    };
    return {
      needsCheck,
      isLikelyToFail: dice.chance(0.1),
      async run(signal) {
        await process.delay(dice.duration(1, 50), signal);
        const ok = await process.effect(() => !signal.aborted && send());
        await process.delay(service.fault === 'hanging' ? 60_000 : dice.duration(1, 50), signal);
        return { ok, text: ok ? 'updated' : 'the update has failed' };
      },
    };
  }

  return {
    locate: async (spec) => spec,
    ...(port !== undefined && { listenAddresses: async () => [{ host: undefined, port }] }),

    async analyze({ files, main, mayUpdate }) {
      await process.delay();
      const isRunning = main !== undefined;
      const canUpdate = service.hasRuntimeUpdates && isRunning && mayUpdate && files.length > 0;
      const isReloadSafe =
        service.isStrict && isRunning && files.every(({ dest }) => dest !== mainFileOf(service.name));
      world.checks.services.onAnalyzed(
        files.map(({ dest }) => dest),
        isReloadSafe,
      );
      return {
        addresses: { before: addressesIn(files, 'before'), after: addressesIn(files, 'after') },
        localAddresses: [],
        // It asks the process, so it needs no earlier version.
        startupSettings(file) {
          const started = startupSettingOf(world.file(file.dest).loaded);
          const isSame = !isRunning || started === startupSettingOf(file.after?.toString());
          return { state: isSame ? 'same' : 'different', loaded: started, example: '' };
        },
        update: canUpdate && files.every(isUpdate) ? updateOf(files) : undefined,
        isReloadSafe,
      };
    },

    proofStrategy(spec) {
      const { logFile = '' } = spec;
      const strategy = createProofStrategy(spec, host, inspector);
      return {
        ...strategy,
        isReloading: ({ pid }) => host.processes.defers(pid, 'SIGHUP'),
        async captureBaseline(main, signal, change) {
          if (service.fault === 'blind') throw new Error('there is no proof');
          const poll = await strategy.captureBaseline(main, signal, change);
          if (!service.isStrict) return poll;
          // Like nginx, it logs why it rejects its files.
          const end = await host.files.size(logFile);
          return async (...args) =>
            (await host.files.size(logFile)) > end
              ? { state: 'rejected', reason: 'it logs an error' }
              : poll(...args);
        },
      };
    },
  };
}

/** Like HAProxy's servers, plain values can be changed in a running service. */
function isUpdate({ before, after, isBeforeAssumed }: FileChange): boolean {
  const isPlain = (content: Buffer | undefined) => /^\d+$/.test(parse(content?.toString())?.own ?? '');
  return isPlain(before) && isPlain(after) && isBeforeAssumed !== true;
}

function addressesIn(files: readonly FileChange[], version: 'before' | 'after'): readonly FileAddress[] {
  return files
    .filter((file) => hasDefect(file[version]?.toString(), '!port'))
    .map(({ dest }) => ({ dest, host: undefined, port: BUSY_PORT }));
}
