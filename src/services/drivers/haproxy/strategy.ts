import { messageOf } from '../../../lib/index.ts';
import type { Variables } from '../../../lib/syntax/index.ts';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import { workersOf } from '../../process/tree.ts';
import type { ProofStrategy } from '../../proof/strategy.ts';
import type { ServiceChange } from '../../types.ts';
import type { HaproxyConfiguration } from './configuration/configuration.ts';
import { answersReload } from './configuration/version.ts';
import type { Connector } from './runtime/connection.ts';
import type { DrainingServers } from './runtime/draining-servers.ts';
import { isReloading, pollMaster, pollStart, pollWorkers, reloadBySocket } from './runtime/reload.ts';
import {
  correctLoadedState,
  type LoadedFiles,
  loadsState,
  type StateDeps,
  saveState,
  stateVersion,
} from './runtime/state-file.ts';

interface StrategyDeps {
  readonly os: OperatingSystem;
  readonly connector: Connector;
  readonly draining: DrainingServers;
  /** Reads the files on disk, with `changes` in their place. */
  readonly readConfiguration: (
    main: ProcessInfo,
    changes?: ServiceChange['files'],
  ) => Promise<HaproxyConfiguration>;
  readonly readEnvironment: (main: ProcessInfo) => Promise<Variables>;
}

/** Reloads HAProxy and verifies that, through its master socket if it has one. */
export function haproxyStrategy({
  os,
  connector,
  draining,
  readConfiguration,
  readEnvironment,
}: StrategyDeps): ProofStrategy {
  const findMaster = async (main: ProcessInfo, signal: AbortSignal) =>
    (await connector.connect(main, signal).catch(() => undefined))?.master;

  /** Resolves with undefined if HAProxy loads no server state. */
  async function findStateDeps(main: ProcessInfo, signal: AbortSignal): Promise<StateDeps | undefined> {
    const configuration = await readConfiguration(main);
    if (!loadsState(configuration)) return undefined;
    const environment = await readEnvironment(main);
    const connect = () => connector.connectToWorker(main, configuration, signal, 'any');
    return { configuration, environment, os, connect, signal };
  }

  async function findLoaded(main: ProcessInfo, { files, isResumed }: ServiceChange): Promise<LoadedFiles> {
    const { before, after } = await readConfiguration(main, files);
    const changes = after.flatMap(({ change }) => change ?? []);
    const isUnknown = isResumed === true || changes.some((file) => file.before === undefined && !file.isNew);
    return { sources: isUnknown ? [] : before, isAssumed: changes.some((file) => file.isBeforeAssumed) };
  }

  const versionOf = (deps: StateDeps): Promise<string> => stateVersion(deps).catch(() => '');
  /** Why the state wasn't saved before the last reload, and the version that its files had then. */
  let unsaved: { cause: string; readonly version: string } | undefined;
  /** One for each state file that was saved for the current reload. */
  const discards: (() => Promise<void>)[] = [];

  return {
    seesWorkers: true,
    seesEveryReload: true,

    // Each load starts one worker, or replaces the main process if there is no master.
    firstLoaded: async (main) => (await workersOf(main, os.processes))[0] ?? main,

    async captureBaseline(main, signal) {
      // Draining servers stay behind in the old worker.
      await draining.pause();
      draining.clear();
      if (main === undefined) return pollStart(os);
      const master = await findMaster(main, signal);
      if (master === undefined) return pollWorkers(main, os);
      const poll = pollMaster(master.ask, master.list, os);
      // The path of the socket leads through /proc, so it is of no use after a restart.
      return (current, deadline) => (current.pid === main.pid ? poll : pollStart(os))(current, deadline);
    },

    isReloading: (main) => isReloading(main, os),

    async saveState(main, change, signal) {
      const deps = await findStateDeps(main, signal);
      if (deps === undefined) return undefined;
      const attempt = { cause: 'it took too long', version: await versionOf(deps) };
      unsaved = attempt;
      try {
        const owner = await os.processes.untrustedUid(main.pid);
        const isPartial = await saveState(deps, await findLoaded(main, change), owner, (discard) =>
          discards.push(discard),
        );
        unsaved = undefined;
        return isPartial ? { signal: 'SIGUSR2' } : undefined;
      } catch (error) {
        attempt.cause = messageOf(error);
        return undefined;
      }
    },

    async discardState(main) {
      const due = discards.splice(0);
      // A reload that has outlasted its timeout may still need the state.
      if (due.length === 0 || (await isReloading(main, os).catch(() => false))) return;
      // A file that stays has no bearing on the result of this reload.
      for (const discard of due) await discard().catch(() => undefined);
    },

    async reload(main, signal) {
      const master = await findMaster(main, signal);
      if (master === undefined || !answersReload(master.list.version)) return undefined;
      return reloadBySocket(master.ask, main, os, signal).catch(() => undefined);
    },

    async correct(main, signal) {
      const deps = await findStateDeps(main, signal);
      if (deps === undefined) return undefined;
      const corrected = await correctLoadedState(deps);
      // The reload command may have saved the state in confetd's place.
      const version = await versionOf(deps);
      if (unsaved?.version !== version) return corrected;
      const text = `it may have loaded an outdated server state, because confetd can't save the current one (${unsaved.cause}): correct that, or save the state in the unit's ExecReload=`;
      return { ok: false, text };
    },
  };
}
