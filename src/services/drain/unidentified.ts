// A load balancer that confetd can't find, such as one in a container with a PID file of its own, looks stopped.
import { basename, dirname, join, resolve } from 'node:path';
import { isWithin, type ServerAddress } from '../../lib/index.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { readMounts } from '../process/copies.ts';
import { matchesStartOptions, runsProgram } from '../process/search.ts';
import type { ServiceSpec } from '../types.ts';
import type { DrainState } from './types.ts';

const MAX_LINKS = 40;

interface MissingService {
  readonly spec: ServiceSpec;
  /** Whether confetd has ever found its main process, which shows that its settings are right. */
  readonly wasSeen: boolean;
  /** What is left of it, such as the workers of a master that has died. */
  readonly own: readonly ProcessInfo[];
  readonly dests: readonly string[];
}

/**
 * Looks for a process that may be a load balancer whose main process wasn't found: one that runs its program, and either
 * has a connection to a peer, or is in a container that can see its files. Other programs, such as a health checker,
 * never count.
 */
export async function findUnidentified(
  { spec, wasSeen, own, dests }: MissingService,
  peers: readonly ServerAddress[],
  os: OperatingSystem,
): Promise<DrainState | undefined> {
  const { processes, sockets } = os;
  const ownPids = new Set(own.map(({ pid }) => pid));
  const others = (await processes.all()).filter((info) => runsProgram(spec, info) && !ownPids.has(info.pid));
  const pids = new Set(others.map(({ pid }) => pid));
  const describe = ({ pid, program }: ProcessInfo, evidence: string): string =>
    `${spec.name} seems not to run, but process ${pid} (${program}) ${evidence}: if that is the service, share its PID file with confetd, and set pid_file`;

  const open = others.length === 0 ? [] : await sockets.connections([...pids], peers);
  for (const other of open.length === 0 ? [] : others) {
    const held = await sockets.heldBy(other.pid).catch(() => undefined);
    const user = await processes.untrustedUid(other.pid);
    // Without permission to see its descriptors, any connection of its user may be one of them.
    const connections = open.filter(({ inode, uid }) => held?.has(inode) ?? uid === (user ?? 0)).length;
    if (connections > 0)
      return { state: 'unobservable', reason: describe(other, 'has a connection there'), connections };
  }

  for (const main of others.filter(({ parent }) => !pids.has(parent))) {
    const isContained =
      (await processes.namespacePids(main.pid)).length > 1 || (await processes.hasOtherMounts(main.pid));
    if (!isContained) continue;
    const commandLine = await processes.commandLine(main.pid);
    if (commandLine === '') continue;
    if (wasSeen && (await matchesStartOptions(spec, processes, main, commandLine)) === false) continue;
    if (await maySee(main, dests, os).catch(() => true))
      return { state: 'unobservable', reason: describe(main, 'runs in a container that can read its files') };
  }
  return undefined;
}

/** Whether one of the mounts of a process contains one of the files. */
async function maySee({ pid }: ProcessInfo, dests: readonly string[], os: OperatingSystem): Promise<boolean> {
  const [ours, theirs] = [await readMounts('self', os), await readMounts(pid, os)];
  if (ours === undefined || theirs === undefined) return true;
  for (const directory of new Set(dests.map((dest) => dirname(dest)))) {
    const real = await followLinks(directory, os);
    // A later mount hides an earlier one.
    const mount = ours.findLast(({ point }) => isWithin(point, real));
    if (mount === undefined) return true;
    const inside = join(mount.root, real.slice(mount.point.length));
    const isMounted = (root: string): boolean =>
      isWithin(root, inside) || (dirname(root) === inside && dests.includes(join(directory, basename(root))));
    if (theirs.some(({ device, root }) => device === mount.device && isMounted(root))) return true;
  }
  return false;
}

async function followLinks(path: string, os: OperatingSystem, links = 0): Promise<string> {
  if (path === dirname(path)) return path;
  if (links > MAX_LINKS) throw new Error('too many links');
  const parent = await followLinks(dirname(path), os, links);
  const entry = join(parent, basename(path));
  const target = await os.files.linkTarget(entry);
  return target === undefined ? entry : followLinks(resolve(parent, target), os, links + 1);
}
