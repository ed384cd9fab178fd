import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.js';
import type { ProofStrategy } from '../../proof/strategy.js';
import type { Configuration } from './configuration/configuration.js';
import { answersReload } from './configuration/version.js';
import type { Connector } from './runtime/connection.js';
import type { DrainingServers } from './runtime/draining-servers.js';
import { isReloading, pollMaster, pollStart, pollWorkers, reloadBySocket } from './runtime/reload.js';
import { correctLoadedState } from './runtime/state-file.js';

interface StrategyDeps {
  readonly os: OperatingSystem;
  readonly connector: Connector;
  readonly draining: DrainingServers;
  /** Reads the files on disk. */
  readonly readConfiguration: (main: ProcessInfo) => Promise<Configuration>;
}

/** Reloads HAProxy and verifies that, through its master socket if it has one. */
export function haproxyStrategy({ os, connector, draining, readConfiguration }: StrategyDeps): ProofStrategy {
  const findMaster = async (main: ProcessInfo, signal: AbortSignal) =>
    (await connector.connect(main, signal).catch(() => undefined))?.master;

  return {
    seesWorkers: true,
    seesEveryReload: true,

    async captureBaseline(main, signal) {
      // Draining servers stay behind in the old worker.
      await draining.pause();
      draining.clear();
      if (main === undefined) return pollStart(os);
      const master = await findMaster(main, signal);
      return master === undefined ? pollWorkers(main, os) : pollMaster(master.ask, master.list, os);
    },

    isReloading: (main) => isReloading(main, os),

    async reload(main, signal) {
      const master = await findMaster(main, signal);
      if (master === undefined || !answersReload(master.list.version)) return undefined;
      return reloadBySocket(master.ask, main, os, signal).catch(() => undefined);
    },

    async correct(main, signal) {
      const configuration = await readConfiguration(main);
      const connect = async () => (await connector.connectToWorker(main, configuration, signal)).socket;
      return correctLoadedState(configuration, { os, connect, signal });
    },
  };
}
