import { readdirSync, readFileSync } from 'node:fs';

interface ThreadUsage {
  readonly cpuNs: number;
  readonly wakeUps: number;
}

/** What some processes and their descendants have used so far. */
export interface Usage {
  readonly atMs: number;
  readonly residentBytes: number;
  /** The anonymous part of the resident memory. The rest is pages of files, which the kernel can share and drop. */
  readonly privateBytes: number;
  /** By the ID of the thread. */
  readonly threads: ReadonlyMap<string, ThreadUsage>;
}

/** Takes processor time from the scheduler's statistics: /proc/PID/stat counts in steps of 10 ms. */
export function readUsage(pids: readonly (number | undefined)[]): Usage {
  const threads = new Map<string, ThreadUsage>();
  let residentBytes = 0;
  let privateBytes = 0;
  const visit = (pid: string): void => {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    residentBytes += 1024 * field(status, 'VmRSS');
    privateBytes += 1024 * field(status, 'RssAnon');
    for (const id of readdirSync(`/proc/${pid}/task`)) {
      const read = (file: string): string => readFileSync(`/proc/${pid}/task/${id}/${file}`, 'utf8');
      threads.set(id, {
        cpuNs: Number.parseInt(read('schedstat'), 10),
        wakeUps: field(read('status'), 'voluntary_ctxt_switches'),
      });
      for (const child of read('children').split(' ').filter(Boolean)) visit(child);
    }
  };
  for (const pid of pids) visit(String(pid));
  return { atMs: performance.now(), residentBytes, privateBytes, threads };
}

/** The rate between two readings. Throws if a thread has ended, because its share is unknown. */
export function perSecond(before: Usage, after: Usage, counter: keyof ThreadUsage): number {
  if ([...before.threads.keys()].some((id) => !after.threads.has(id)))
    throw new Error('a thread has ended during the measurement');
  const total = ({ threads }: Usage): number =>
    [...threads.values()].reduce((sum, thread) => sum + thread[counter], 0);
  return (1000 * (total(after) - total(before))) / (after.atMs - before.atMs);
}

function field(status: string, name: string): number {
  const value = new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(status)?.[1];
  if (value === undefined) throw new Error(`the status of a process has no ${name}`);
  return Number(value);
}
