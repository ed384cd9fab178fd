import type { OperatingSystem, ProcessInfo } from '../host.js';
import type { ProofStrategy } from '../proof/strategy.js';
import type { Configuration } from './configuration.js';
import type { Connector } from './connection.js';
import type { DrainingServers } from './draining-servers.js';
import { isReloading, pollMaster, pollStart, pollWorkers, reloadBySocket } from './reload.js';
import { correctLoadedState } from './state-file.js';
import { answersReload } from './version.js';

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
