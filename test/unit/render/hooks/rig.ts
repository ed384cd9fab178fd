import type { KeyUpdate, Pair, Snapshot, Source, SourceListener } from '../../../../src/backends/source.ts';
import { keyOfChange } from '../../../../src/backends/subtree.ts';
import { StoreHookCoordinator } from '../../../../src/fleet/hooks/coordinator.ts';
import type { Clock } from '../../../../src/lib/io/clock.ts';
import type { SendHttp } from '../../../../src/lib/io/http.ts';
import { logTo } from '../../../../src/lib/io/log.ts';
import { storeOrigin } from '../../../../src/lib/store-history.ts';
import type { Exit } from '../../../../src/lib/subprocess/exit.ts';
import type { RunCommand } from '../../../../src/lib/subprocess/types.ts';
import { Member } from '../../../../src/proto/generated/etcd_rpc.ts';
import type { Hook } from '../../../../src/render/confdir/types.ts';
import { NO_COORDINATOR } from '../../../../src/render/hooks/coordinator.ts';
import type { HookFiles } from '../../../../src/render/hooks/file-gate.ts';
import { HookSet } from '../../../../src/render/hooks/hook-set.ts';
import type { HookReport, HookRun } from '../../../../src/render/hooks/report.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { parsedHook } from '../../../support/definitions.ts';
import { queueDeps } from '../../fleet/queue/support.ts';
import type { Connection, fleetStore } from '../../fleet/support.ts';
import { put } from '../../store/member/single-member.ts';

const BASE_HOOK = parsedHook('batch = true\nsensitive = false');

export function hook(name: string, subtrees: readonly string[], more: Partial<Hook> = {}): Hook {
  const position = { file: 'h.toml', line: 1, column: 1 };
  return { ...BASE_HOOK, name, defaultName: name, position, subtrees, target: name, ...more };
}

type Store = Awaited<ReturnType<typeof fleetStore>>;

/** A source with a history. With a store for the hooks' locks and positions, it has that store's revisions. */
export class HistorySource implements Source {
  readonly name = 'history';
  readonly clock: VirtualClock;
  readonly store: Store | undefined;
  canResume = true;
  origin = 'c';
  /** For hosts that are created later. If set, the history is also replayed one revision at a time. */
  maxQueuedEvents: number | undefined;
  /** If set, the history is replayed with this delay before each revision. */
  replayStepMs: number | undefined;
  /** The newest revision of the cluster, if this source lags behind it. */
  newest: number | undefined;
  #revision = 1;
  #compacted = 0;
  readonly #log: { readonly revision: number; readonly change: KeyUpdate }[] = [];
  readonly #listeners = new Set<SourceListener>();

  constructor(store?: Store) {
    this.store = store;
    this.clock = store?.clock ?? new VirtualClock();
    if (store !== undefined) this.origin = storeOrigin(store.member.identity.clusterId, store.member.term);
  }

  get revision(): number {
    return this.store?.member.revision ?? this.#revision;
  }

  get subscriptions(): number {
    return this.#listeners.size;
  }

  /** Changes a key, or deletes it if the value is null. Returns the revision. */
  async put(key: string, value: string | null = 'v'): Promise<number> {
    const modRevision = this.store ? await this.#write(this.store, key, value ?? '') : ++this.#revision;
    const change: KeyUpdate =
      value === null
        ? { type: 'delete', key, modRevision }
        : { type: 'put', pair: { key, value, modRevision } };
    this.#log.push({ revision: modRevision, change });
    for (const listener of this.#listeners)
      listener.changes({ revision: modRevision, changes: [change], committedAtMs: undefined });
    await this.clock.advance(0);
    return modRevision;
  }

  /** Changes keys in one revision. */
  async putAll(keys: readonly string[]): Promise<void> {
    const revision = this.store ? await this.#write(this.store, keys[0] ?? '', 'v') : ++this.#revision;
    const changes = keys.map(
      (key): KeyUpdate => ({ type: 'put', pair: { key, value: 'v', modRevision: revision } }),
    );
    this.#log.push(...changes.map((change) => ({ revision, change })));
    for (const listener of this.#listeners) listener.changes({ revision, changes, committedAtMs: undefined });
    await this.clock.advance(0);
  }

  /** Calls each listener directly, to say what the other methods can't. */
  notify(call: (listener: SourceListener) => void): void {
    for (const listener of this.#listeners) call(listener);
  }

  compact(): void {
    this.#compacted = this.revision;
  }

  subscribe(_subtrees: readonly string[], listener: SourceListener) {
    const timer = this.clock.schedule(0, () => {
      const from = listener.resumeFrom?.();
      const currentRevision = this.revision;
      const isResumed = this.canResume && from?.origin === this.origin && from.revision >= this.#compacted;
      const start = isResumed ? Math.min(from.revision, currentRevision) : currentRevision;
      this.#listeners.add(listener);
      listener.snapshot({ ...this.#at(start), currentRevision });
      if (this.canResume) listener.newest?.(this.newest ?? currentRevision);
      const step = this.maxQueuedEvents === undefined ? currentRevision : 1;
      for (let after = start; after <= currentRevision; after += step) {
        const revision = Math.min(after + step, currentRevision);
        const entries = this.#log.filter((entry) => entry.revision > after && entry.revision <= revision);
        const batch = { revision, changes: entries.map(({ change }) => change), committedAtMs: undefined };
        if (this.replayStepMs === undefined) listener.changes(batch);
        else this.clock.schedule((after - start + 1) * this.replayStepMs, () => listener.changes(batch));
      }
    });
    const close = async (): Promise<void> => {
      timer.cancel();
      this.#listeners.delete(listener);
    };
    return { close };
  }

  load = async (): Promise<Snapshot> => this.#at(this.revision);
  readonly history = {
    loadAt: async (_subtrees: readonly string[], revision: number): Promise<Snapshot> => this.#at(revision),
    deletedAt: async () => undefined,
  };
  close = (): Promise<void> => Promise.resolve();

  async #write({ member }: Store, key: string, value: string): Promise<number> {
    return (await this.clock.until(member.put(put(key, value)))).header?.revision ?? 0;
  }

  #at(revision: number): Snapshot {
    const pairs = new Map<string, Pair>();
    for (const { change } of this.#log.filter((entry) => entry.revision <= revision)) {
      if (change.type === 'put') pairs.set(change.pair.key, change.pair);
      else pairs.delete(keyOfChange(change));
    }
    return { origin: this.origin, revision, pairs: [...pairs.values()] };
  }
}

let processes = 0;

/** One process with hooks. Its commands take `commandMs`, and fail if `fails` says so. */
export class Host {
  readonly env: Record<string, string> = {};
  /** `COMMAND: KEY KEY`, with `-KEY` for a deletion and `(GAP)` first, for each run that has ended by itself. */
  readonly attempts: string[] = [];
  readonly succeeded: string[] = [];
  readonly runs: HookRun[] = [];
  readonly warnings: string[] = [];
  /** The log of the hooks. `warnings` are those of the coordinator. */
  sensitiveSubtrees: readonly string[] = [];
  readonly logged: string[] = [];
  readonly hooks: HookSet;
  readonly connection: Connection | undefined;
  readonly name: string;
  readonly #source: HistorySource;
  readonly #disk: Map<string, string>;
  fails: (run: string) => boolean = () => false;
  timesOut: (run: string) => boolean = () => false;
  /** Thrown instead of starting a command. */
  startError: Error | undefined;
  send: SendHttp = async () => undefined;
  verdict: HookFiles['verdict'] = async () => ({ is: 'applied', revision: 0 });
  hasReceived: HookFiles['hasReceived'] = () => true;
  onReport: (report: HookReport) => void = () => {};
  members: readonly string[] = [];
  running = 0;
  commandMs = 100;
  /** Delays each save of the positions. */
  saved: Promise<void> | undefined;
  #isDead = false;
  #isPaused = false;
  #onPause = (): void => {};

  constructor(source: HistorySource, disk = new Map<string, string>(), name = 'host', mayLoseState = false) {
    this.name = name;
    this.connection = source.store?.connect();
    this.#source = source;
    this.#disk = disk;
    // Nothing that a dead process has scheduled or requested takes place.
    const clock: Clock = {
      yield: () => source.clock.yield(),
      monotonicMs: () => source.clock.monotonicMs(),
      wallMs: () => source.clock.wallMs(),
      schedule: (ms: number, task: () => void) => source.clock.schedule(ms, () => this.#isDead || task()),
    };
    const alive = <Result>(task: () => Promise<Result>) =>
      this.#isDead ? new Promise<never>(() => {}) : task();
    const log = logTo((level, _fields, message) => level === 'warn' && this.warnings.push(message));
    const api = this.connection?.api;
    const run: RunCommand = (command, { input = '', env = {}, signal }) =>
      new Promise((resolve) => {
        if (this.startError !== undefined) throw this.startError;
        const events = Array.from(input).join('').split('\n').filter(Boolean);
        const keys = events
          .map((line) => JSON.parse(line))
          .map(({ type, key }) => (type === 'put' ? key : `-${key}`));
        const text = [
          `${String(command)}:`,
          ...(env.CONFETD_GAP ? [`(${env.CONFETD_GAP})`] : []),
          ...keys,
        ].join(' ');
        const end = (ok: boolean): void => {
          this.running--;
          timer.cancel();
          signal?.removeEventListener('abort', cancel);
          resolve(commandResult(ok, text, this.timesOut(text)));
        };
        const cancel = (): void => end(false);
        const timer = clock.schedule(this.commandMs, () => {
          this.attempts.push(text);
          const ok = !this.fails(text) && !this.timesOut(text);
          if (ok) this.succeeded.push(text);
          end(ok);
        });
        this.running++;
        signal?.addEventListener('abort', cancel);
      });
    this.hooks = new HookSet({
      source,
      mayLoseState,
      maxQueuedEvents: source.maxQueuedEvents,
      run,
      sensitiveSubtrees: () => this.sensitiveSubtrees,
      env: this.env,
      send: (...args) => alive(() => this.send(...args)),
      readFile: async (path) => (disk.has(path) ? Buffer.from(disk.get(path) ?? '') : undefined),
      files: { verdict: (...args) => this.verdict(...args), hasReceived: (event) => this.hasReceived(event) },
      pauses: {
        reason: () => (this.#isPaused ? { code: 'Paused', author: 'alice', at: 0, all: true } : undefined),
        onChange: (listener) => {
          this.#onPause = listener;
        },
      },
      clock,
      log: logTo((_level, _fields, message) => this.logged.push(message)),
      stateFiles: {
        readText: async (name) => disk.get(name),
        saveText: (name, text) =>
          alive(async () => {
            disk.set(name, text);
            await this.saved;
          }),
      },
      coordinator:
        api === undefined
          ? NO_COORDINATOR
          : new StoreHookCoordinator(() => name, {
              ...queueDeps(api, clock, processes++),
              log,
              members: async () => this.members.map((member) => Member.fromPartial({ name: member })),
            }),
      onChange: (report, run) => {
        if (run !== undefined) this.runs.push(run);
        this.onReport(report);
      },
    });
  }

  /** Sets the hooks, and lets them start. */
  async set(...hooks: readonly Hook[]): Promise<this> {
    await Promise.all([this.hooks.setHooks(hooks), this.#source.clock.advance(200)]);
    return this;
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#onPause();
  }

  /** Ends the process without any cleanup, and returns its successor, which has no hooks yet. */
  crash(): Host {
    this.#isDead = true;
    this.connection?.cut();
    return new Host(this.#source, this.#disk, this.name);
  }

  get state(): string | undefined {
    return this.hooks.reports()[0]?.state.is;
  }
}

function commandResult(ok: boolean, output: string, isTimeout: boolean) {
  const exit: Exit = isTimeout ? { type: 'timedOut', timeoutMs: 100 } : { type: 'exited', code: ok ? 0 : 1 };
  return { ok, exit, output, durationMs: 100 };
}
