import { basename, dirname } from 'node:path';
import { formatServerAddress } from '../../../src/lib/address.ts';
import type { HttpResponse } from '../../../src/lib/io/http.ts';
import type { CommandOptions, CommandResult, CommandSpec } from '../../../src/lib/subprocess/types.ts';
import type {
  LaunchedCommand,
  ListeningSocket,
  OperatingSystem,
  ProcessInfo,
  ProcessStart,
  TcpConnection,
  Traffic,
  User,
  Wait,
} from '../../../src/services/os/operating-system.ts';
import { VirtualClock } from '../../sim/clock.ts';

export interface SimulatedProcess extends ProcessInfo {
  title: string;
  /** In the clock's time. */
  readonly startedAtMs: number;
  memoryBytes?: number;
  /** When it has installed its signal handlers, in the clock's time. */
  handlesSignalsAtMs?: number;
  blocksSignalsUntilMs?: number;
  busyUntilMs?: number;
  waitsFor?: Wait | undefined;
  libraries?: readonly string[];
  /** Its PIDs from this namespace to its own. */
  readonly pids: readonly number[];
  readonly sockets: Set<number>;
  readonly files: Set<string>;
  readonly directory?: string;
  errorFile?: string;
  hasOtherMounts?: boolean;
  start?: ProcessStart;
  /** Root unless given. */
  readonly user?: number;
  onSignal: (signal: NodeJS.Signals) => void;
}

type LaunchStatus = Awaited<ReturnType<LaunchedCommand['poll']>>;

/** A host whose processes, ports, files and commands are defined by the test. Time passes only in `clock`. */
export class SimulatedHost implements OperatingSystem {
  readonly clock: VirtualClock;
  readonly running = new Map<number, SimulatedProcess>();
  readonly listeners: ListeningSocket[] = [];
  readonly connections: TcpConnection[] = [];
  /** By inode. */
  readonly traffic = new Map<number, Traffic>();
  /** Nothing listens on these ports, even if a process should. */
  readonly unbindablePorts = new Set<number>();
  readonly texts = new Map<string, string>();
  /** Age of a file; 0 unless given. */
  readonly ages = new Map<string, number>();
  /** Owner of a file or socket; root unless given. */
  readonly owners = new Map<string, number>();
  readonly permissions = new Map<string, { mode: number; gid: number }>();
  readonly installed = new Set(['web']);
  readonly commands = new Map<
    string,
    (options: CommandOptions) => Partial<CommandResult> | Promise<Partial<CommandResult>>
  >();
  readonly daemons = new Map<string, () => LaunchStatus>();
  readonly pages = new Map<string, () => Partial<HttpResponse>>();
  readonly unixSockets = new Map<string, (text: string) => string>();
  /** Everything that was run or launched, in order. */
  readonly ran: string[] = [];
  readonly users: User[] = [{ name: 'root', uid: 0, gid: 0, groups: [0], home: '/root' }];
  readonly groups = new Map<string, number>();
  /** IP addresses that no interface has. */
  readonly foreignAddresses = new Set<string>();
  systemd = false;
  hasProc = true;
  isContained = false;
  /** The sockets of processes in another PID namespace. */
  readonly hiddenListeners: ListeningSocket[] = [];
  #nextPid = 100;

  constructor(clock = new VirtualClock()) {
    this.clock = clock;
  }

  start(program: string, more: Partial<SimulatedProcess> = {}): SimulatedProcess {
    const pid = more.pid ?? this.#nextPid++;
    const info: SimulatedProcess = {
      pid,
      parent: 1,
      group: pid,
      program,
      started: this.#nextPid++,
      startedAtMs: this.clock.monotonicMs(),
      title: program,
      pids: [pid],
      sockets: new Set(),
      files: new Set(),
      onSignal: (signal) => {
        if (signal === 'SIGTERM' || signal === 'SIGKILL') this.kill(pid);
      },
      ...more,
    };
    this.running.set(pid, info);
    return info;
  }

  /** Kills a process and its descendants. */
  kill(pid: number): void {
    this.running.delete(pid);
    for (const info of [...this.running.values()]) if (info.parent === pid) this.kill(info.pid);
  }

  listen(owner: SimulatedProcess, port: number, more: Partial<ListeningSocket> = {}): void {
    const inode = this.#nextPid++;
    this.listeners.push({ protocol: 'tcp', address: '0.0.0.0', port, inode, ...more });
    owner.sockets.add(inode);
  }

  /** Resolves with the result of a call, however long it takes in virtual time. */
  finish<T>(call: Promise<T>): Promise<T> {
    return this.clock.until(call);
  }

  readonly run: OperatingSystem['run'] = (spec, options) => {
    const { timeoutMs, signal } = options;
    const command = joinCommand(spec);
    this.ran.push(command);
    const handler = this.commands.get(command);
    const result = (more: Partial<CommandResult>): CommandResult => ({
      ok: true,
      exit: { type: 'exited', code: 0 },
      output: '',
      durationMs: 1,
      ...more,
    });
    const failed = (exit: CommandResult['exit']): CommandResult => result({ ok: false, exit });
    if (handler === undefined)
      return Promise.resolve(failed({ type: 'notFound', program: command.split(' ')[0] ?? '' }));
    return new Promise((resolve) => {
      const cancel = (): void => end(failed({ type: 'cancelled' }));
      const end = (outcome: CommandResult): void => {
        signal?.removeEventListener('abort', cancel);
        resolve(outcome);
      };
      signal?.addEventListener('abort', cancel);
      void Promise.resolve(handler(options)).then((more) => end(result(more)));
      this.clock.schedule(timeoutMs, () => end(failed({ type: 'timedOut', timeoutMs })));
    });
  };

  readonly launch: OperatingSystem['launch'] = (spec) => {
    const command = joinCommand(spec);
    this.ran.push(command);
    const poll = this.daemons.get(command) ?? (() => ({ exitCode: 127, output: `${command}: not found` }));
    const first = poll();
    let last = first;
    return Promise.resolve({
      poll: () => Promise.resolve(last),
      terminate: () => {
        last = { ...last, exitCode: 143 };
        return Promise.resolve();
      },
      close: () => Promise.resolve(),
    });
  };

  readonly http: OperatingSystem['http'] = ({ url }) => {
    const page = this.pages.get(url.href);
    if (page === undefined) return Promise.reject(new Error('connect ECONNREFUSED'));
    return Promise.resolve({ status: 200, headers: {}, text: '', ...page() });
  };

  readonly processes: OperatingSystem['processes'] = {
    visible: () => Promise.resolve(this.hasProc),
    exists: (pid) => this.running.has(pid),
    find: (pid) => Promise.resolve(this.running.get(pid)),
    all: () => Promise.resolve([...this.running.values()]),
    children: (pid) => Promise.resolve([...this.running.values()].filter(({ parent }) => parent === pid)),
    commandLine: (pid) => Promise.resolve(this.running.get(pid)?.title ?? ''),
    untrustedUid: (pid) => Promise.resolve(this.running.get(pid)?.user),
    workingDirectory: (pid) => Promise.resolve(this.running.get(pid)?.directory ?? '/'),
    start: (pid) => Promise.resolve(this.running.get(pid)?.start),
    errorFile: (pid) => Promise.resolve(this.running.get(pid)?.errorFile),
    hasOpen: (pid, path) => Promise.resolve(this.running.get(pid)?.files.has(path) ?? false),
    namespacePids: (pid) => Promise.resolve(this.running.get(pid)?.pids ?? [pid]),
    isContained: () => Promise.resolve(this.isContained),
    hasOtherMounts: (pid) => Promise.resolve(this.running.get(pid)?.hasOtherMounts === true),
    ageMs: ({ pid }) => Promise.resolve(this.clock.monotonicMs() - (this.running.get(pid)?.startedAtMs ?? 0)),
    commandLines: (pids) => Promise.all(pids.map((pid) => this.processes.commandLine(pid))),
    memoryBytes: (pids) =>
      Promise.resolve(pids.reduce((sum, pid) => sum + (this.running.get(pid)?.memoryBytes ?? 0), 0)),
    descriptors: () => Promise.resolve({ limit: 65_536, open: undefined }),
    onlineCpus: () => Promise.resolve(8),
    memoryLimitBytes: () => Promise.resolve(2 ** 30),
    uptimeMs: () => Promise.resolve(3_600_000),
    handles: (pid) =>
      Promise.resolve(this.clock.monotonicMs() >= (this.running.get(pid)?.handlesSignalsAtMs ?? 0)),
    catches: (pid) =>
      Promise.resolve(this.clock.monotonicMs() >= (this.running.get(pid)?.blocksSignalsUntilMs ?? 0)),
    defers: (pid) =>
      Promise.resolve(this.clock.monotonicMs() < (this.running.get(pid)?.blocksSignalsUntilMs ?? 0)),
    isBusy: (pid) => Promise.resolve(this.clock.monotonicMs() < (this.running.get(pid)?.busyUntilMs ?? 0)),
    waitsFor: (pid) => Promise.resolve(this.running.get(pid)?.waitsFor),
    libraries: (pid) => Promise.resolve(this.running.get(pid)?.libraries),
    signal: ({ pid, started }, signal) => {
      const info = this.running.get(pid);
      if (info?.started !== started) throw systemError('ESRCH');
      info.onSignal(signal);
    },
  };

  readonly sockets: OperatingSystem['sockets'] = {
    listeners: () => {
      const open = new Set([...this.running.values()].flatMap(({ sockets }) => [...sockets]));
      return Promise.resolve([
        ...this.listeners.filter(({ inode, port }) => open.has(inode) && !this.unbindablePorts.has(port)),
        ...this.hiddenListeners,
      ]);
    },
    connections: (_pids, peers) =>
      Promise.resolve(this.connections.filter(({ peer }) => peers.map(formatServerAddress).includes(peer))),
    traffic: () => Promise.resolve(this.traffic),
    heldBy: (pid) => this.sockets.openedBy(pid),
    resolve: (name) => Promise.resolve(name === 'localhost' ? ['::1', '127.0.0.1'] : []),
    ownAddresses: () => ['127.0.0.1', '::1'],
    isIpv6Only: () => Promise.resolve(false),
    lacksAddress: (address) => Promise.resolve(this.foreignAddresses.has(address)),
    openedBy: (pid) => Promise.resolve(this.running.get(pid)?.sockets ?? new Set()),
    owner: (path) => Promise.resolve(this.owners.get(path) ?? 0),
    request: async (path, text, _signal, owner) => {
      const respond = this.unixSockets.get(path);
      if (respond === undefined) throw systemError('ENOENT');
      if (owner !== undefined && (this.owners.get(path) ?? 0) !== owner) throw systemError('EACCES');
      return respond(text);
    },
    connect: async (_host, port) => {
      const listeners = await this.sockets.listeners();
      if (!listeners.some((info) => info.port === port)) throw systemError('ECONNREFUSED');
    },
  };

  readonly files: OperatingSystem['files'] = {
    read: async (path) => {
      const text = this.texts.get(path);
      const changedMs = this.clock.wallMs() - (this.ages.get(path) ?? 0);
      return text === undefined ? undefined : { text, changedMs, untrustedUid: this.owners.get(path) };
    },
    write: async (path, text) => void this.texts.set(path, text),
    expand: (pattern) => Promise.resolve([pattern]),
    identify: async (path) => {
      const version = this.texts.get(path);
      const uid = this.owners.get(path) ?? 0;
      const permissions = this.permissions.get(path) ?? { mode: 0o644, gid: 0 };
      return version === undefined
        ? undefined
        : { id: path, uid, ...permissions, isDirectory: false, version };
    },
    status: async (path) => {
      const text = this.texts.get(path);
      if (text === undefined) return undefined;
      return { id: encodeURIComponent(path), version: text, changedMs: 0, size: text.length };
    },
    list: async (directory) =>
      [...this.texts.keys()].filter((path) => dirname(path) === directory).map((path) => basename(path)),
    linkTarget: async () => undefined,
    linkChangedMs: async () => undefined,
    size: (path) => Promise.resolve(this.texts.get(path)?.length ?? 0),
    tail: (path, from) => Promise.resolve(this.texts.get(path)?.slice(from) ?? ''),
    lines: (path, from) => {
      const text = this.texts.get(path)?.slice(from) ?? '';
      return Promise.resolve({ text, end: from + text.length });
    },
    withPrivateCopy: (content, _owner, use) => {
      this.texts.set('/tmp/previous', content.toString());
      return use('/tmp/previous').finally(() => this.texts.delete('/tmp/previous'));
    },
    hasProgram: (name) => Promise.resolve(this.installed.has(name)),
  };

  readonly accounts = {
    ownUid: 0,
    user: async (name: string) => this.users.find((user) => user.name === name || String(user.uid) === name),
    group: async (name: string) => this.groups.get(name),
  };

  hasSystemd(): Promise<boolean> {
    return Promise.resolve(this.systemd);
  }
}

export function systemError(code: string): Error {
  return Object.assign(new Error(`${code}: refused by the test`), { code });
}

function joinCommand(command: CommandSpec): string {
  return typeof command === 'string' ? command : command.join(' ');
}
