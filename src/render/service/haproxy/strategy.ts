import { messageOf, systemCode } from '../../../lib/index.js';
import { sleep, withDeadline } from '../../../lib/io/index.js';
import type { Analysis } from '../driver.js';
import type { Host, ProcessInfo, Sockets } from '../host.js';
import type { ProofStrategy } from '../proof/strategy.js';
import type { StepResult } from '../steps.js';
import type { FileChange } from '../types.js';
import { type BackendChange, serverChanges } from './changes.js';
import { CommandSocket, type ProcessList, processList } from './command-socket.js';
import { type DataPlan, DataUpdate, hasDataRole } from './data-files.js';
import { DrainingServers } from './draining-servers.js';
import { type AskMaster, isReloading, pollMaster, pollStart, pollWorkers, reloadBySocket } from './reload.js';
import { correctLoadedState } from './state-file.js';
import { ServerUpdate } from './update.js';
import { answersReload, defaultBalance } from './version.js';

const RETRY_INTERVAL_MS = 20;
/** The master process doesn't respond during a reload, which takes 2.5 s if a port is in use. */
const MASTER_TIMEOUT_MS = 4_000;

interface SocketInfo {
  readonly path: string;
  readonly sockets: Pick<Sockets, 'request'>;
  readonly list: ProcessList | undefined;
  /** See `DataDeps.recipient`. */
  readonly recipient: number | undefined;
}

export interface HaproxyStrategy extends ProofStrategy {
  planUpdate(
    files: readonly FileChange[],
    main: ProcessInfo,
    signal: AbortSignal,
  ): Promise<Pick<Analysis, 'update' | 'reloadCause'>>;
}

interface UpdatePlan {
  readonly socket: CommandSocket;
  readonly recipient: number | undefined;
  readonly data: DataPlan;
  /** Undefined if no configuration has changed. */
  readonly servers: readonly BackendChange[] | undefined;
}

/**
 * Reloads HAProxy and verifies that, or changes it without a reload. The path of the master socket is read from the
 * command line. If there is none, `configured` is used, which may also be a `stats socket`.
 */
export function haproxyStrategy(configured: string, host: Host): HaproxyStrategy {
  const { processes, clock } = host;
  const draining = new DrainingServers(clock);
  /**
   * The main process on which the last live update failed, for example because its socket isn't at level admin. The
   * next change will probably need a reload too, so it is rate-limited like one.
   */
  let lastFailedUpdate: ProcessInfo | undefined;

  /** The candidate paths of the socket. A process in a container has its own root directory. */
  async function socketPaths({ pid }: ProcessInfo): Promise<readonly string[]> {
    const [, path] = / -S (?:unix@)?([^\s,]+)/.exec(await processes.commandLine(pid)) ?? [];
    if (path === undefined) return [configured];
    return path.startsWith('/') ? [`/proc/${pid}/root${path}`, path] : [`/proc/${pid}/cwd/${path}`];
  }

  /** Finds the socket and requests the list of processes, which only the master has. */
  async function querySocket(main: ProcessInfo, signal: AbortSignal): Promise<SocketInfo> {
    let failure: unknown;
    // Any user can start a process that looks like HAProxy, and name any socket in its command line.
    const user = await processes.untrustedUid(main.pid);
    for (const path of await socketPaths(main)) {
      try {
        // All requests go to a socket of this one user, even if the process exits or the socket is replaced.
        const owner = (path === configured ? undefined : user) ?? (await host.sockets.owner(path));
        const sockets: SocketInfo['sockets'] = {
          request: (to, text, deadline) => host.sockets.request(to, text, deadline, owner),
        };
        const recipient = [0, host.accounts.ownUid].includes(owner) ? user : owner;
        return { path, sockets, recipient, list: await processList(path, sockets, signal) };
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  }

  /** Waits until the socket responds, which it may not do just after a reload. Resolves with undefined if there is none. */
  function waitForSocket(main: ProcessInfo, signal: AbortSignal): Promise<SocketInfo | undefined> {
    return withDeadline(clock, MASTER_TIMEOUT_MS, signal, async (deadline) => {
      while (!deadline.aborted) {
        try {
          return await querySocket(main, deadline);
        } catch (error) {
          if (['ENOENT', 'EACCES'].includes(systemCode(error) ?? '')) return undefined;
        }
        await sleep(clock, RETRY_INTERVAL_MS, deadline);
      }
      return undefined;
    });
  }

  const requireSocket = (main: ProcessInfo, signal: AbortSignal): Promise<SocketInfo> =>
    querySocket(main, signal).catch(explainSocketError);

  /**
   * Decides how the running process gets to the new files. A reload is needed if this resolves with undefined, as for
   * most changes of a configuration, or if it rejects with a reason that the operator wouldn't expect.
   */
  async function planUpdate(
    files: readonly FileChange[],
    main: ProcessInfo,
    signal: AbortSignal,
  ): Promise<UpdatePlan | undefined> {
    // Without a change, the reload was requested explicitly.
    if (!files.some(differs)) return undefined;
    // A repaired file is as before, but HAProxy may run with the edit.
    const changed = files.filter((file) => differs(file) || file.isBeforeAssumed === true);
    const found = await waitForSocket(main, signal);
    // The lack of a socket is reported only for a change that some version could have taken without a reload.
    if (
      found === undefined &&
      !changed.some(hasDataRole) &&
      serverChanges(changed, 'roundrobin') === undefined
    )
      return undefined;
    const info = found ?? (await requireSocket(main, signal));
    const socket = commandSocket(info);
    const { recipient } = info;
    const data = await new DataUpdate({ socket, recipient, host, main, signal }).plan(changed);
    if (data.others.length === 0) return { socket, recipient, data, servers: undefined };
    const servers = serverChanges(data.others, defaultBalance(await socket.version(signal)));
    return servers && { socket, recipient, data, servers };
  }

  async function runUpdate(
    { socket, recipient, data, servers }: UpdatePlan,
    main: ProcessInfo,
    signal: AbortSignal,
  ): Promise<StepResult> {
    const results = [await new DataUpdate({ socket, recipient, host, main, signal }).run(data)];
    if (servers !== undefined && results[0]?.ok) {
      await draining.pause();
      results.push(await new ServerUpdate(socket, draining, signal).run(servers));
      draining.deleteInBackground(socket);
    }
    return {
      ok: results.every(({ ok }) => ok),
      text: results.flatMap(({ text }) => text || []).join('; '),
    };
  }

  return {
    async captureBaseline(main, signal) {
      // Draining servers stay behind in the old worker.
      await draining.pause();
      draining.clear();
      if (main === undefined) return pollStart(host);
      const info = await waitForSocket(main, signal);
      return info?.list === undefined
        ? pollWorkers(main, host)
        : pollMaster(askMaster(info), info.list, host);
    },

    isReloading: (main) => isReloading(main, host),

    async reload(main, signal) {
      const info = await waitForSocket(main, signal);
      if (info?.list === undefined || !answersReload(info.list.version)) return undefined;
      return reloadBySocket(askMaster(info), main, host, signal).catch(() => undefined);
    },

    async planUpdate(files, main, signal) {
      let plan: UpdatePlan | undefined;
      try {
        plan = await planUpdate(files, main, signal);
      } catch (error) {
        return { reloadCause: messageOf(error) };
      }
      if (plan === undefined) return {};
      const run = async (deadline: AbortSignal): Promise<StepResult> => {
        const result = await runUpdate(plan, main, deadline);
        if (needsCommands(plan)) lastFailedUpdate = result.ok ? undefined : main;
        return result;
      };
      const isLikelyToFail = needsCommands(plan) && lastFailedUpdate?.started === main.started;
      return { update: { needsCheck: true, isLikelyToFail, run } };
    },

    correct: (files, config, main, signal) =>
      correctLoadedState(files, config, {
        host,
        main,
        connect: () => requireSocket(main, signal).then(commandSocket),
        signal,
      }),
  };
}

function differs({ before, after }: FileChange): boolean {
  return after === undefined || !before?.equals(after);
}

function askMaster({ path, sockets }: SocketInfo): AskMaster {
  return (command, signal) => sockets.request(path, `${command}\n`, signal);
}

function commandSocket({ path, list, sockets }: SocketInfo): CommandSocket {
  return new CommandSocket(path, list === undefined ? 'worker' : 'master', sockets);
}

function needsCommands({ data, servers = [] }: UpdatePlan): boolean {
  return data.patterns.length + data.renewals.length + servers.length > 0;
}

function explainSocketError(error: unknown): never {
  throw new Error(
    systemCode(error) === 'EACCES'
      ? "confetd has no permission to use HAProxy's socket"
      : `confetd can't use HAProxy's socket (${messageOf(error)})`,
  );
}
