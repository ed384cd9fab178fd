/** What nginx's processes say about themselves in their titles. OpenResty has the same titles, and Angie similar ones. */
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import type { Running } from '../../process/find.ts';
import { workersOf } from '../../process/tree.ts';

/** The title goes on with the command line. */
export function isMasterTitle(title: string): boolean {
  return /^(?:nginx|angie): master process /.test(title);
}

/** Whether a worker only finishes the connections that it has. */
export function isRetiredTitle(title: string): boolean {
  return title.includes('is shutting down');
}

/** See `Driver.transition`. */
export async function findTransition(
  { main, hasPidFile }: Running,
  os: OperatingSystem,
): Promise<string | undefined> {
  if (hasPidFile) return undefined;
  const { processes } = os;
  // A master writes its PID file after it has read the configuration, and then sets its title.
  if (!isMasterTitle(await processes.commandLine(main.pid))) return `its process ${main.pid} is starting`;
  const children = await workersOf(main, processes);
  const titles = await processes.commandLines(children.map(({ pid }) => pid));
  // The new binary of an upgrade is a child of the master, which has renamed its PID file to make room for the child's.
  const successor = children.find(
    (_child, index) => !/^(?:nginx|angie): (?!master)|^$/.test(titles[index] ?? ''),
  );
  return successor && `its binary is being upgraded, by process ${successor.pid}`;
}

/** See `Driver.isStopping`. */
export async function isStopping(main: ProcessInfo, os: OperatingSystem): Promise<boolean> {
  const { processes } = os;
  const [newest, ...others] = await workersOf(main, processes);
  // In the usual case one title decides, however many old workers there are.
  if (newest === undefined || !isRetiredTitle(await processes.commandLine(newest.pid))) return false;
  const titles = await processes.commandLines(others.map(({ pid }) => pid));
  return titles.every(isRetiredTitle) && !(await isListening(main.pid, os));
}

/** After SIGWINCH, the workers leave too, but the master keeps its sockets, and a reload starts new workers. */
async function isListening(pid: number, { sockets }: OperatingSystem): Promise<boolean> {
  const held = await sockets.openedBy(pid).catch(() => undefined);
  return (await sockets.listeners(pid)).some(({ inode }) => held?.has(inode));
}
