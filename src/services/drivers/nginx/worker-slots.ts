/**
 * How many more processes nginx's master can start. A master that can't start new workers at a reload still retires the
 * old ones, and nothing then serves its clients (nginx 1.22.1). `worker_rlimit_nofile` doesn't raise the master's limit.
 */

import type { Processes, ProcessInfo } from '../../os/operating-system.ts';
import { processKey } from '../../process/tree.ts';
import type { WorkerSlots } from '../driver.ts';
import type { NginxConfiguration } from './configuration.ts';
import type { NginxInvocation } from './instance.ts';
import { isRetiredTitle } from './processes.ts';

/** The size of the master's table of children, NGX_MAX_PROCESSES. */
const MAX_PROCESSES = 1_024;
/** The master keeps both ends of a socket pair for each child. */
const DESCRIPTORS_PER_CHILD = 2;
/** A worker inherits the master's descriptors, and exits unless it can open a few more. */
const SPARE_DESCRIPTORS = 16;
/** The least number of logs and listeners that is assumed, if confetd may not count the master's descriptors. */
const ASSUMED_DESCRIPTORS = 64;

/** The value of `worker_processes`; undefined if that is `auto`, or isn't in the files. */
export function configuredWorkers({ statements }: NginxConfiguration): number | undefined {
  return Number(statements.find(({ name }) => name === 'worker_processes')?.args[0]) || undefined;
}

/** What the master starts and opens when it loads a configuration. */
export interface Demand {
  /** The value of `worker_processes`. If that is unknown, a reload is assumed to start as many as it replaces. */
  readonly workers?: string | undefined;
  readonly logs?: number;
}

export function demandOf(
  { statements, logs, isComplete }: NginxConfiguration,
  { globals, isCertain }: NginxInvocation,
): Demand {
  if (!isCertain) return {};
  const stated = [...globals, ...statements].find(({ name }) => name === 'worker_processes')?.args[0];
  return { workers: stated ?? (isComplete ? '1' : undefined), logs: logs.size };
}

/** How many workers the master starts; undefined if that is unknown. */
export async function demandedWorkers(
  { workers }: Demand,
  processes: Processes,
): Promise<number | undefined> {
  return workers === 'auto' ? processes.onlineCpus() : Number(workers) || undefined;
}

export function workerSlotCounter(
  processes: Processes,
): (master: ProcessInfo, demand: Demand) => Promise<WorkerSlots> {
  /** A retired worker stays retired, so its title isn't read again. */
  let retired = new Set<string>();
  return async ({ pid }, demand) => {
    const { logs = 0 } = demand;
    const children = await processes.children(pid);
    const others = children.filter((child) => !retired.has(processKey(child)));
    const titles = await processes.commandLines(others.map((child) => child.pid));
    const current = new Set(others.filter((_child, at) => !isRetiredTitle(titles[at] ?? '')));
    retired = new Set(children.filter((child) => !current.has(child)).map(processKey));
    const old = retired.size;
    // With a cache, each reload also starts a manager and a loader.
    const helpers = titles.some((title) => title.includes('cache manager')) ? 2 : 0;
    const needed = Math.max(1, (await demandedWorkers(demand, processes)) ?? current.size) + helpers;
    // A reload opens each log a second time. The master closes the old ones before it starts workers, which reuse that room.
    const spare = Math.max(SPARE_DESCRIPTORS, logs - DESCRIPTORS_PER_CHILD * needed);
    const { limit, open = Math.max(ASSUMED_DESCRIPTORS, logs) + DESCRIPTORS_PER_CHILD * children.length } =
      await processes.descriptors(pid);
    const byDescriptors = Math.floor((limit - open - spare) / DESCRIPTORS_PER_CHILD);
    const byTable = MAX_PROCESSES - children.length;
    return {
      free: Math.max(0, Math.min(byTable, byDescriptors)),
      old,
      needed,
      remedy: `${old > 0 ? 'end its old workers (worker_shutdown_timeout)' : 'lower worker_processes'}${
        byDescriptors < byTable ? `, or raise its limit of ${limit} open files (LimitNOFILE)` : ''
      }`,
    };
  };
}
