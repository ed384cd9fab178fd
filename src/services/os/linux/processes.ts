import { lstatSync, readdirSync, readFileSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { availableParallelism, constants, totalmem, uptime } from 'node:os';
import { dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { isTrusted } from '../../../lib/fs/index.ts';
import { attempt, systemCode } from '../../../lib/index.ts';
import { isShortage } from '../errors.ts';
import type { Processes, ProcessInfo, Wait } from '../operating-system.ts';
import { parseCommandLine, readProcessStart } from './process-start.ts';

// This file reads /proc synchronously: that takes a tenth of the processor time, and never waits for a disk.

/** Number of files read in one iteration of the event loop, which takes about 2 ms. */
const BATCH_SIZE = 64;
/** Linux counts start times in hundredths of a second on all architectures. */
const TICK_MS = 10;
/** The PID namespace of the host has a fixed inode, PROC_PID_INIT_INO. */
const HOST_PID_NAMESPACE = 'pid:[4026531836]';

/** A list with at least this many children is examined once in this time, unless it changes. */
const LONG_LIST = { length: 16, reuseMs: 200 };

/** Parts of the names of the kernel's functions, which differ with what its compiler has inlined. */
const WAITS: readonly (readonly [Wait, RegExp])[] = [
  ['signal', /sigsuspend/],
  ['timer', /nanosleep/],
  ['events', /ep_poll|epoll_p?wait/],
];

let lastLongList: { pids: string; atMs: number; found: readonly ProcessInfo[] } | undefined;

/** Processes as /proc shows them. */
export const linuxProcesses: Processes = {
  visible: () => Promise.resolve(read('/proc/self/stat') !== ''),

  exists(pid) {
    try {
      return process.kill(pid, 0);
    } catch (error) {
      return systemCode(error) === 'EPERM';
    }
  },

  find: (pid) => Promise.resolve(find(pid)),

  all,

  async children(pid) {
    const pids = listChildren(pid);
    const candidates = await (pids === undefined ? all() : findListed(pids));
    return candidates.filter(({ parent }) => parent === pid);
  },

  commandLine: (pid) => Promise.resolve(commandLine(pid)),

  commandLines: (pids) => mapInBatches(pids, commandLine),

  untrustedUid(pid) {
    // The owner of /proc/PID isn't reliable: a process can make it root.
    const [, uid] = /^Uid:\s*(\d+)/m.exec(read(`/proc/${pid}/status`)) ?? [];
    return Promise.resolve(uid === undefined || isTrusted(Number(uid)) ? undefined : Number(uid));
  },

  workingDirectory: (pid) => Promise.resolve(readLink(`/proc/${pid}/cwd`) || '/'),

  start: (pid) => Promise.resolve(readProcessStart(pid)),

  errorFile(pid) {
    const link = `/proc/${pid}/fd/2`;
    const path = readLink(link);
    const isFile = path.startsWith('/') && !path.startsWith('/dev/');
    return Promise.resolve(isFile && writesTo(link, path) ? path : undefined);
  },

  async hasOpen(pid, path) {
    const real = orElse(() => realpathSync(path), path);
    return (await listOpenFiles(pid)).some(({ link, target }) => target === real && writesTo(link, real));
  },

  namespacePids(pid) {
    const [, pids] = /^NSpid:\s*(.*)$/m.exec(read(`/proc/${pid}/status`)) ?? [];
    return Promise.resolve(pids === undefined ? [pid] : pids.split(/\s+/).map(Number));
  },

  isContained: () => Promise.resolve(!['', HOST_PID_NAMESPACE].includes(readLink('/proc/self/ns/pid'))),

  hasOtherMounts: (pid) =>
    Promise.resolve(!['', readLink('/proc/self/ns/mnt')].includes(readLink(`/proc/${pid}/ns/mnt`))),

  ageMs: ({ started }) => Promise.resolve(Math.max(0, sinceBootMs() - started * TICK_MS)),

  async memoryBytes(pids) {
    const sizes = await mapInBatches(
      pids,
      (pid) => /^RssAnon:\s*(\d+)/m.exec(read(`/proc/${pid}/status`))?.[1],
    );
    return sizes.reduce((sum, kibibytes) => sum + Number(kibibytes) * 1024, 0);
  },

  descriptors(pid) {
    const [, limit = Number.POSITIVE_INFINITY] =
      /^Max open files\s+(\d+)/m.exec(read(`/proc/${pid}/limits`)) ?? [];
    const directory = `/proc/${pid}/fd`;
    // From Linux 6.2 on, the size of the directory is the number of its entries, and every account may read that.
    const open = orElse(() => statSync(directory).size || readdirSync(directory).length, undefined);
    return Promise.resolve({ limit: Number(limit), open });
  },

  onlineCpus() {
    // os.cpus() also reads the frequency of each CPU, which is slow on a large host.
    const ranges = [...read('/sys/devices/system/cpu/online').matchAll(/(\d+)(?:-(\d+))?/g)];
    const count = ranges.reduce((sum, [, first, last = first]) => sum + Number(last) - Number(first) + 1, 0);
    return Promise.resolve(count || availableParallelism());
  },

  memoryLimitBytes: (pid) => Promise.resolve(memoryLimit(read(`/proc/${pid}/cgroup`))),

  uptimeMs: () => Promise.resolve(sinceBootMs() - (find(1)?.started ?? 0) * TICK_MS),

  handles(pid, signal) {
    const status = read(`/proc/${pid}/status`);
    // A blocked signal stays pending until the process accepts it, so it is safe to send too. But shells and the C
    // library block all signals while they start a child, and the signal would end the process a moment later.
    const isSpawning = /^State:\s*[RD]/m.test(status) && masksWith('SIGSEGV', status).includes('Blk');
    if (status === '' || masksWith(signal, status).some((mask) => mask !== 'Blk' || !isSpawning))
      return Promise.resolve(true);
    // While a process waits for blocked signals with sigwait(3), they are in none of its masks.
    return Promise.resolve(read(`/proc/${pid}/wchan`).includes('sigtimedwait'));
  },

  catches(pid, signal) {
    const masks = masksWith(signal, read(`/proc/${pid}/status`));
    return Promise.resolve(masks.includes('Cgt') && !masks.includes('Blk'));
  },

  defers(pid, signal) {
    const masks = masksWith(signal, read(`/proc/${pid}/status`));
    return Promise.resolve(masks.includes('Cgt') && masks.includes('Blk'));
  },

  async isBusy(pid) {
    const threads = orElse(() => readdirSync(`/proc/${pid}/task`), []);
    const stats = await mapInBatches(threads, (thread) => read(`/proc/${pid}/task/${thread}/stat`));
    return stats.some((stat) => /^[RD]/.test(stat.slice(stat.lastIndexOf(')') + 2)));
  },

  waitsFor(pid) {
    const name = read(`/proc/${pid}/wchan`);
    return Promise.resolve(WAITS.find(([, pattern]) => pattern.test(name))?.[0]);
  },

  libraries(pid) {
    const maps = read(`/proc/${pid}/maps`);
    const names = new Set(maps.match(/(?<=\/)[^/\n]+\.so[.\d]*(?=(?: \(deleted\))?$)/gm));
    return Promise.resolve(maps === '' ? undefined : [...names]);
  },

  signal({ pid, started }, signal) {
    if (find(pid)?.started !== started)
      throw Object.assign(new Error(`process ${pid} has exited`), { code: 'ESRCH' });
    process.kill(pid, signal);
  },
};

/** Which of the masks of caught, ignored and blocked signals in /proc/PID/status contain a signal. */
function masksWith(signal: NodeJS.Signals, status: string): readonly string[] {
  const bit = 1n << BigInt(constants.signals[signal] - 1);
  return [...status.matchAll(/^Sig(Cgt|Ign|Blk):\s*(\w+)$/gm)]
    .filter(([, , mask]) => (BigInt(`0x${mask}`) & bit) !== 0n)
    .map(([, name = '']) => name);
}

function commandLine(pid: number): string {
  return parseCommandLine(read(`/proc/${pid}/cmdline`));
}

function sinceBootMs(): number {
  return (Number.parseFloat(read('/proc/uptime')) || uptime()) * 1000;
}

/**
 * Lists the children of a process without a scan of all processes. Returns undefined if the kernel has no such list, or
 * if it is changing: a child that exits while the list is read can hide another one (proc_tid_children(5)).
 */
function listChildren(pid: number): readonly number[] | undefined {
  return attempt(() => {
    const threads = readdirSync(`/proc/${pid}/task`);
    const readList = (): string =>
      threads.map((thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8')).join(' ');
    const list = readList();
    return list === readList() ? (list.match(/\d+/g) ?? []).map(Number) : undefined;
  });
}

/**
 * One reload asks for the children of a master about ten times, and hundreds of them may be old workers. A new or reaped
 * child changes the list, so a reused result can only miss that a child has just become a zombie or another program.
 */
async function findListed(list: readonly number[]): Promise<readonly ProcessInfo[]> {
  if (list.length < LONG_LIST.length) return mapInBatches(list, find);
  const [pids, atMs] = [list.join(), sinceBootMs()];
  if (lastLongList?.pids !== pids || atMs - lastLongList.atMs > LONG_LIST.reuseMs)
    lastLongList = { pids, atMs, found: await mapInBatches(list, find) };
  return lastLongList.found;
}

/**
 * Whether a descriptor in /proc is open for writing to a file. One that isn't could name a file that only root may read.
 * And in a mount namespace of its own, a process can give its file the path of any other.
 */
function writesTo(link: string, path: string): boolean {
  const mode = lstatSync(link, { throwIfNoEntry: false })?.mode ?? 0;
  return (mode & 0o200) !== 0 && isSameFile(link, path);
}

function isSameFile(path: string, otherPath: string): boolean {
  const [a, b] = [path, otherPath].map((one) => attempt(() => statSync(one, { bigint: true })));
  return a !== undefined && a.dev === b?.dev && a.ino === b.ino;
}

/** Returns the inodes of the sockets that a process has open. */
export async function socketInodes(pid: number): Promise<ReadonlySet<number>> {
  const files = await listOpenFiles(pid);
  return new Set(
    files.flatMap(({ target }) => {
      const [, inode] = /^socket:\[(\d+)\]$/.exec(target) ?? [];
      return inode === undefined ? [] : [Number(inode)];
    }),
  );
}

/** Returns the targets of a process's file descriptors: paths, or names such as `socket:[123]`. */
async function listOpenFiles(
  pid: number,
): Promise<readonly { readonly link: string; readonly target: string }[]> {
  const directory = `/proc/${pid}/fd`;
  try {
    return await mapInBatches(readdirSync(directory), (name) => {
      const link = `${directory}/${name}`;
      return { link, target: readLink(link) };
    });
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return [];
    throw error;
  }
}

async function all(): Promise<readonly ProcessInfo[]> {
  const names = orElse(() => readdirSync('/proc'), []).filter((name) => /^\d+$/.test(name));
  return mapInBatches(names, (name) => find(Number(name)));
}

/** Parses `pid (name) state parent group …`, where the name may contain any character. */
function find(pid: number): ProcessInfo | undefined {
  const stat = read(`/proc/${pid}/stat`);
  const nameEnd = stat.lastIndexOf(')');
  const fields = stat.slice(nameEnd + 2).split(' ');
  const [state, parent, group] = fields;
  if (nameEnd < 0 || state === 'Z' || state === 'X') return undefined;
  return {
    pid,
    parent: Number(parent),
    group: Number(group),
    program: stat.slice(stat.indexOf('(') + 1, nameEnd),
    started: Number(fields[19]),
  };
}

/**
 * Returns the bytes of memory available to a process: the host's RAM, or the lowest limit of its control group and that
 * group's ancestors. `cgroups` is the text of /proc/PID/cgroup.
 */
export function memoryLimit(cgroups: string, mountPoint = '/sys/fs/cgroup'): number {
  const [, v1Group] = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(\/.*)$/m.exec(cgroups) ?? [];
  const [, v2Group = '/'] = /^0::(\/.*)$/m.exec(cgroups) ?? [];
  const [root, file] =
    v1Group === undefined
      ? [mountPoint, 'memory.max']
      : [join(mountPoint, 'memory'), 'memory.limit_in_bytes'];
  let limit = totalmem();
  for (let group = join('/', v1Group ?? v2Group); ; group = dirname(group)) {
    limit = Math.min(limit, readLimit(join(root, group, file)));
    if (group === '/') return limit;
  }
}

/** A group without a limit has `max` in its file, or no file. */
function readLimit(path: string): number {
  return Number(attempt(() => readFileSync(path, 'utf8'))) || Number.POSITIVE_INFINITY;
}

/** Maps the items and drops undefined results, yielding to the event loop after each batch. */
async function mapInBatches<Item, Result>(
  items: readonly Item[],
  action: (item: Item) => Result | undefined,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (const [index, item] of items.entries()) {
    if (index % BATCH_SIZE === BATCH_SIZE - 1) await setImmediate();
    const result = action(item);
    if (result !== undefined) results.push(result);
  }
  return results;
}

/** Returns '' if the process has exited. */
function read(path: string): string {
  return orElse(() => readFileSync(path, 'utf8'), '');
}

function readLink(path: string): string {
  return orElse(() => readlinkSync(path), '');
}

function orElse<T>(action: () => T, fallback: T): T {
  try {
    return action();
  } catch (error) {
    if (isShortage(error)) throw error;
    return fallback;
  }
}
