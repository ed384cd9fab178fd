// HAProxy reloads in two ways. Up to 3.0, the master process loads the files and then forks the new worker. From 3.2 on,
// it forks first, and `show proc` lists the worker as current while that may still fail to load them. So a new worker
// proves nothing by itself.
import { sleep, withDeadline } from '../../../../lib/io/index.ts';
import { secretsOfProcess } from '../../../check/context.ts';
import { hideSecrets } from '../../../check/secrets.ts';
import type { ReloadResult } from '../../../control/reload.ts';
import type { OperatingSystem, ProcessInfo } from '../../../os/operating-system.ts';
import { readProcFile } from '../../../process/proc-file.ts';
import { workersOf } from '../../../process/tree.ts';
import type { ProofPoll } from '../../../proof/strategy.ts';
import { parseCommandLine } from '../configuration/command-line.ts';
import { type ProcessList, parseProcessList } from './command-socket.ts';

/** Sends one command to the master socket, and resolves with the response. */
export type AskMaster = (command: string, signal: AbortSignal) => Promise<string>;

const RETRY_INTERVAL_MS = 50;
/** A request for a worker that is still loading, or that exits meanwhile, may never be answered (seen in 3.0 to 3.4). */
const RESPONSE_TIMEOUT_MS = 2_000;
/** Shorter, because the old worker often exits at just that moment. */
const OLD_WORKER_TIMEOUT_MS = 250;

const FAILED = 'its reload failed, and it continues with the previous configuration';
const NO_WORKER = 'no new worker process';
const LOADING = { state: 'pending', reason: "it hasn't finished loading" } as const;
const ACTIVE = { state: 'active', reason: 'a new worker process' } as const;
const OLD_WORKER_LISTENS = {
  state: 'pending',
  reason: 'a new worker process, but the old one still accepts connections',
  isInconclusive: true,
} as const;

const NO_MASTER =
  "it runs without a master process, so it can't reload: start it with haproxy -W -S /run/haproxy-master.sock";
const NO_SOCKET =
  'if you start it with -S /run/haproxy-master.sock, it says at once whether a reload has failed';

/**
 * Whether the master process is in the middle of a reload. It accepts SIGUSR2 again only when the new worker has
 * loaded its files or has exited (seen in 2.6 to 3.4). Any user can see that, with or without a master socket.
 */
export async function isReloading(main: ProcessInfo, os: OperatingSystem): Promise<boolean> {
  return !(await os.processes.catches(main.pid, 'SIGUSR2')) && (await listWorkers(main, os)).length > 0;
}

/**
 * Sends `reload`, which answers when loading has ended. Resolves with undefined if the answer isn't a result, as when
 * the socket's level is too low, or when the next reload has closed the connection.
 */
export async function reloadBySocket(
  ask: AskMaster,
  main: ProcessInfo,
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<ReloadResult | undefined> {
  let response = await ask('reload', signal);
  while (response.startsWith('Success=0\n--\nAnother reload is still in progress')) {
    await sleep(os.clock, RETRY_INTERVAL_MS, signal);
    signal.throwIfAborted();
    response = await ask('reload', signal);
  }
  if (response.startsWith('Success=1\n'))
    return { ok: true, text: 'reload on its master socket', output: '', notified: true };
  if (!response.startsWith('Success=0\n')) return undefined;
  return { ok: false, text: FAILED, output: await alertsIn(response, main, os), notified: true };
}

/** Verifies a reload through the master socket. `before` is the list of processes from before it. */
export function pollMaster(ask: AskMaster, before: ProcessList, os: OperatingSystem): ProofPoll {
  return async (main, signal) => {
    const askOrEmpty = (command: string, timeoutMs = RESPONSE_TIMEOUT_MS): Promise<string> =>
      withDeadline(os.clock, timeoutMs, signal, (deadline) => ask(command, deadline).catch(() => ''));
    const after = parseProcessList(await askOrEmpty('show proc'));
    if (after === undefined) return { state: 'pending', reason: 'no response from its master process' };
    const added = after.workers.find((pid) => !before.workers.includes(pid));
    if (added === undefined) {
      if (after.reloads <= before.reloads || after.failed === 0)
        return { state: 'pending', reason: NO_WORKER };
      const output = await alertsIn(await askOrEmpty('show startup-logs'), main, os);
      return { state: 'rejected', reason: FAILED, output };
    }
    if (await isReloading(main, os)) return LOADING;
    if (!(await askOrEmpty(`@!${added} show info`)).includes(`Pid: ${added}\n`)) return LOADING;
    for (const pid of before.workers) {
      const info = await askOrEmpty(`@!${pid} show info`, OLD_WORKER_TIMEOUT_MS);
      if (info.includes('Stopping: 0\n')) return OLD_WORKER_LISTENS;
    }
    return ACTIVE;
  };
}

/** Verifies a reload without a master socket: a new worker has outlived the loading. */
export async function pollWorkers(before: ProcessInfo, os: OperatingSystem): Promise<ProofPoll> {
  const old = await listWorkers(before, os);
  if (old.length === 0) return () => Promise.resolve({ state: 'rejected', reason: NO_MASTER });
  // A master that has a socket gets here too, if it doesn't answer or if confetd may not use the socket.
  const { masterSocket } = parseCommandLine(await os.processes.commandLine(before.pid));
  return async (main) => {
    const added = (await listWorkers(main, os)).filter((pid) => !old.includes(pid));
    if (await isReloading(main, os)) return LOADING;
    // Listed again, because a worker may have failed in the meantime.
    const workers = await listWorkers(main, os);
    return workers.some((pid) => added.includes(pid))
      ? ACTIVE
      : { state: 'pending', reason: NO_WORKER, ...(masterSocket === undefined && { hint: NO_SOCKET }) };
  };
}

/** Verifies a start. HAProxy exits if its first worker fails to load the files. */
export function pollStart(os: OperatingSystem): ProofPoll {
  return async (main) => {
    const { hasMaster } = parseCommandLine(await os.processes.commandLine(main.pid));
    const lacksWorker = hasMaster && (await listWorkers(main, os)).length === 0;
    return lacksWorker || (await isReloading(main, os))
      ? LOADING
      : { state: 'active', reason: 'it is running' };
  };
}

async function listWorkers(main: ProcessInfo, { processes }: OperatingSystem): Promise<readonly number[]> {
  return (await workersOf(main, processes)).map(({ pid }) => pid);
}

/** The alerts among HAProxy's messages, which may quote the values of its variables. */
async function alertsIn(messages: string, main: ProcessInfo, os: OperatingSystem): Promise<string> {
  const alerts = (messages.match(/^\[ALERT\].*\n/gm) ?? []).join('');
  const environment = (await readProcFile(main, 'environ', os)).split('\0');
  return hideSecrets(alerts, secretsOfProcess({ environment }), await os.processes.commandLine(main.pid));
}
