import { systemCode } from '../../../lib/index.js';
import { sleep, withDeadline } from '../../../lib/io/index.js';
import type { Host, ProcessInfo, Sockets } from '../host.js';
import type { ProofPoll, ProofStrategy } from '../proof/strategy.js';
import { serverChanges } from './changes.js';
import { CommandSocket, type ProcessList, processList } from './command-socket.js';
import { LeavingServers } from './draining-servers.js';
import { takenSocket } from './socket-conflict.js';
import { ServerUpdate } from './update.js';

const REST_MS = 20;
/** The master process doesn't answer during a reload, which takes 2.5 s if a port is taken. */
const DEAF_MS = 4_000;

/**
 * HAProxy loses a signal that comes while it starts or reloads. Without a master socket that can't be seen, so the signal
 * is repeated once if nothing has happened after this time.
 */
const LOST_MS = 1_500;

const NO_MASTER =
  "it runs without a master process, so it can't reload: start it with haproxy -W -S /run/haproxy-master.sock";
const NO_SOCKET =
  'Started with -S /run/haproxy-master.sock, HAProxy says at once whether a reload has failed, and its servers can be changed without a reload.';

interface Answer {
  readonly path: string;
  readonly sockets: Pick<Sockets, 'request'>;
  readonly list: ProcessList | undefined;
}

/**
 * HAProxy's master process counts its reloads. Its socket is in its command line. Without one, `configured` is asked,
 * which may also be a `stats socket`.
 */
export function haproxyEvidence(configured: string, host: Host): ProofStrategy {
  const { processes, clock } = host;
  const leaving = new LeavingServers(clock);
  /**
   * The main process whose servers could not be changed the last time, for example because its socket isn't at level
   * admin. As the next change will probably end with a reload too, it waits for its turn like one.
   */
  let refusing: ProcessInfo | undefined;

  /** The paths that may lead to the socket. A process in a container has its own root directory. */
  async function socketPaths({ pid }: ProcessInfo): Promise<readonly string[]> {
    const [, path] = / -S (?:unix@)?([^\s,]+)/.exec(await processes.commandLine(pid)) ?? [];
    if (path === undefined) return [configured];
    return path.startsWith('/') ? [`/proc/${pid}/root${path}`, path] : [`/proc/${pid}/cwd/${path}`];
  }

  /** Finds the socket and asks for the list of processes, which only the master has. */
  async function ask(main: ProcessInfo, signal: AbortSignal): Promise<Answer> {
    let failure: unknown;
    // Any user can start a process that looks like HAProxy, and name any socket in its command line.
    const user = await processes.otherUser(main.pid);
    for (const path of await socketPaths(main)) {
      const owner = path === configured ? undefined : user;
      const sockets: Answer['sockets'] = {
        request: (to, text, limit) => host.sockets.request(to, text, limit, owner),
      };
      try {
        return { path, sockets, list: await processList(path, sockets, signal) };
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  }

  /**
   * Waits for the end of a reload: HAProxy would lose a signal that comes during it. Resolves with undefined if there is
   * no socket.
   */
  function settled(main: ProcessInfo, signal: AbortSignal): Promise<Answer | undefined> {
    return withDeadline(clock, DEAF_MS, signal, async (limit) => {
      while (!limit.aborted) {
        try {
          return await ask(main, limit);
        } catch (error) {
          if (['ENOENT', 'EACCES'].includes(systemCode(error) ?? '')) return undefined;
        }
        await sleep(clock, REST_MS, limit);
      }
      return undefined;
    });
  }

  const workersOf = async ({ pid, program }: ProcessInfo): Promise<readonly number[]> =>
    (await processes.children(pid)).filter((one) => one.program === program).map((one) => one.pid);

  async function byWorkers(before: ProcessInfo): Promise<ProofPoll> {
    const old = await workersOf(before);
    if (old.length === 0) return () => Promise.resolve({ state: 'rejected', reason: NO_MASTER });
    let againMs = clock.monotonicMs() + LOST_MS;
    return async (main) => {
      if ((await workersOf(main)).some((pid) => !old.includes(pid)))
        return { state: 'active', reason: 'a new worker process' };
      if (clock.monotonicMs() > againMs && (await processes.handles(main.pid, 'SIGUSR2'))) {
        processes.signal(main, 'SIGUSR2');
        againMs = Number.POSITIVE_INFINITY;
      }
      return { state: 'pending', reason: 'no new worker process', output: NO_SOCKET };
    };
  }

  return {
    async captureBaseline(main, signal) {
      // The removed servers stay behind in the old worker.
      leaving.clear();
      if (main === undefined) return () => Promise.resolve({ state: 'active', reason: 'it is running' });
      const before = (await settled(main, signal))?.list;
      if (before === undefined) return byWorkers(main);
      return async (now, limit) => {
        const after = (await ask(now, limit).catch(() => undefined))?.list;
        if (after === undefined) return { state: 'pending', reason: 'no answer from its master process' };
        if (after.workers.some((pid) => !before.workers.includes(pid)))
          return { state: 'active', reason: 'a new worker process' };
        return after.reloads > before.reloads && after.failed > 0
          ? {
              state: 'rejected',
              reason: 'its reload failed, and it continues with the previous configuration',
            }
          : { state: 'pending', reason: 'no new worker process' };
      };
    },

    findConflict: (files, main) => takenSocket(files, main, host),

    async canUpdate(files, main, signal) {
      const changes = serverChanges(files);
      if (changes === undefined || (changes.length > 0 && refusing?.started === main.started)) return false;
      return (await settled(main, signal)) !== undefined;
    },

    async update(files, main, signal) {
      const changes = serverChanges(files);
      const answer = changes && (await settled(main, signal));
      if (changes === undefined || answer === undefined) return undefined;
      const socket = new CommandSocket(
        answer.path,
        answer.list === undefined ? 'worker' : 'master',
        answer.sockets,
      );
      await leaving.pause();
      const update = await new ServerUpdate(socket, leaving, signal).run(changes);
      leaving.deleteLater(socket);
      if (changes.length > 0) refusing = update.complete ? undefined : main;
      return update;
    },
  };
}
