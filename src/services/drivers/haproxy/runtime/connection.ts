import { messageOf, systemCode, systemError } from '../../../../lib/index.ts';
import { sleep, withDeadline } from '../../../../lib/io/index.ts';
import type { OperatingSystem, ProcessInfo, Sockets } from '../../../os/operating-system.ts';
import { workersOf } from '../../../process/tree.ts';
import { parseCommandLine } from '../configuration/command-line.ts';
import type { HaproxyConfiguration } from '../configuration/configuration.ts';
import { findListeners } from '../configuration/listeners.ts';
import { CommandSocket, type ProcessList, processList } from './command-socket.ts';
import type { AskMaster } from './reload.ts';

const RETRY_INTERVAL_MS = 20;
/** The master process doesn't respond during a reload, which takes 2.5 s if a port is in use. */
const MASTER_TIMEOUT_MS = 4_000;

/** A socket of HAProxy that has responded. */
export interface RuntimeConnection {
  readonly socket: CommandSocket;
  /** Undefined for a `stats socket`. */
  readonly master: { readonly ask: AskMaster; readonly list: ProcessList } | undefined;
  /** See `DataDeps.recipient`. */
  readonly recipient: number | undefined;
}

/** Finds the socket of one HAProxy: the master socket of its command line, or else the one that the resource names. */
export class Connector {
  readonly #configured: string;
  readonly #os: OperatingSystem;

  constructor(configured: string, os: OperatingSystem) {
    this.#configured = configured;
    this.#os = os;
  }

  /** Waits until the socket responds, which it may not do just after a reload. Rejects if there is none. */
  async connect(main: ProcessInfo, signal: AbortSignal): Promise<RuntimeConnection> {
    const { clock, processes } = this.#os;
    const { masterSocket } = parseCommandLine(await processes.commandLine(main.pid));
    const paths = masterSocket === undefined ? [this.#configured] : pathsOf(masterSocket, main);
    return withDeadline(clock, MASTER_TIMEOUT_MS, signal, async (deadline) => {
      for (;;) {
        try {
          return await this.#connectToAny(paths, main, deadline);
        } catch (error) {
          if (deadline.aborted || lacksSocket(error)) throw error;
        }
        await sleep(clock, RETRY_INTERVAL_MS, deadline);
      }
    });
  }

  /**
   * For commands to the worker, which a `stats socket` of the configuration takes too. A socket of any level shows the states
   * of servers. The errors are for the operator.
   */
  async connectToWorker(
    main: ProcessInfo,
    { before }: HaproxyConfiguration,
    signal: AbortSignal,
    neededLevel: 'admin' | 'any' = 'admin',
  ): Promise<RuntimeConnection> {
    try {
      return await this.connect(main, signal).catch((error: unknown) => {
        const usable = findListeners(before, () => undefined)
          .unix.filter(({ level }) => level === 'admin' || (neededLevel === 'any' && level !== undefined))
          .sort((a, b) => Number(b.level === 'admin') - Number(a.level === 'admin'));
        if (usable.length === 0) throw error;
        return this.#connectToAny(
          usable.flatMap(({ path }) => pathsOf(path, main)),
          main,
          signal,
        );
      });
    } catch (error) {
      throw new Error(
        systemCode(error) === 'EACCES'
          ? "confetd has no permission to use HAProxy's socket"
          : `confetd can't use HAProxy's socket (${messageOf(error)})`,
        { cause: error },
      );
    }
  }

  async #connectToAny(
    paths: readonly string[],
    main: ProcessInfo,
    signal: AbortSignal,
  ): Promise<RuntimeConnection> {
    const os = this.#os;
    let failure: unknown;
    // Any user can start a process that looks like HAProxy, and name any socket in its command line.
    const user = await os.processes.untrustedUid(main.pid);
    for (const path of paths) {
      try {
        // All requests go to a socket of this one user, even if the process exits or the socket is replaced.
        const owner = (path === this.#configured ? undefined : user) ?? (await os.sockets.owner(path));
        const sockets: Pick<Sockets, 'request'> = {
          request: (to, text, deadline) => os.sockets.request(to, text, deadline, owner),
        };
        const list = await processList(path, sockets, signal);
        const socket = new CommandSocket(path, list === undefined ? 'worker' : 'master', sockets, os.clock);
        await this.#requireOwn(path, main, list, socket, signal);
        return {
          socket,
          master: list && {
            list,
            ask: (command, deadline) => sockets.request(path, `${command}\n`, deadline),
          },
          recipient: [0, os.accounts.ownUid].includes(owner) ? user : owner,
        };
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  }

  /** A second instance with the same files replaces the sockets of the first, and would get the commands in its place. */
  async #requireOwn(
    path: string,
    main: ProcessInfo,
    list: ProcessList | undefined,
    socket: CommandSocket,
    signal: AbortSignal,
  ): Promise<void> {
    const { processes } = this.#os;
    const pid = list?.master ?? Number(/^Pid: (\d+)$/m.exec(await socket.run(['show info'], signal))?.[1]);
    if (Number.isNaN(pid)) throw new Error(`unexpected response from ${path}`);
    for (const own of list === undefined ? [main, ...(await workersOf(main, processes))] : [main])
      if ((await processes.namespacePids(own.pid)).at(-1) === pid) return;
    throw systemError('ESRCH', `${path} belongs to another HAProxy, process ${pid}`);
  }
}

/** Whether a connection has failed because there is no socket that confetd may use, so that a retry is pointless. */
export function lacksSocket(error: unknown): boolean {
  const cause = (error instanceof Error && error.cause) || undefined;
  return ['ENOENT', 'EACCES', 'ESRCH'].includes(systemCode(error) ?? systemCode(cause) ?? '');
}

/** Rethrows an error, unless it says that there is no socket that confetd may use. */
export function unlessNoSocket(error: unknown): undefined {
  if (!lacksSocket(error)) throw error;
}

/** Where confetd may find a socket that a process names. One in a container has its own root directory. */
function pathsOf(path: string, { pid }: ProcessInfo): readonly string[] {
  return path.startsWith('/') ? [`/proc/${pid}/root${path}`, path] : [`/proc/${pid}/cwd/${path}`];
}
