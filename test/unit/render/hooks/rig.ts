import { StoreHookCoordinator } from '../../../../src/fleet/hooks/coordinator.js';
import type { Clock } from '../../../../src/lib/io/clock.js';
import { silentLog } from '../../../../src/lib/io/log.js';
import type { RunCommand } from '../../../../src/lib/subprocess/types.js';
import type {
  Change,
  Pair,
  Snapshot,
  Source,
  SourceListener,
} from '../../../../src/render/backends/source.js';
import { keyOfChange } from '../../../../src/render/backends/subtree.js';
import type { Hook } from '../../../../src/render/confdir/types.js';
import { type HookCoordinator, NO_COORDINATOR } from '../../../../src/render/hooks/coordinator.js';
import { HookSet } from '../../../../src/render/hooks/hook-set.js';
import type { HookRun } from '../../../../src/render/hooks/report.js';
import { VirtualClock } from '../../../sim/clock.js';
import { SimulatedStore } from '../../fleet/registration/fake-store.js';

export function hook(name: string, subtrees: readonly string[], more: Partial<Hook> = {}): Hook {
  const position = { file: 'h.toml', line: 1, column: 1 };
  const defaults = { prefix: '', sensitive: false, timeoutMs: 60_000, once: 'host' } as const;
  return { name, position, subtrees, command: name, ...defaults, ...more };
}

/** A source with a history, whose revisions are shared with the store that holds the hooks' locks and positions. */
export class HistorySource implements Source {
  readonly name = 'history';
  readonly clock = new VirtualClock();
  readonly store = new SimulatedStore(this.clock);
  canResume = true;
  origin = 'c';
  #compacted = 0;
  readonly #log: { readonly revision: number; readonly change: Change }[] = [];
  readonly #listeners = new Set<SourceListener>();

  /** Changes a key, or deletes it if the value is null. Returns the revision. */
  async put(key: string, value: string | null = 'v'): Promise<number> {
    const modRevision = ++this.store.revision;
    const change: Change =
      value === null
        ? { type: 'delete', key, modRevision }
        : { type: 'put', pair: { key, value, modRevision } };
    this.#log.push({ revision: modRevision, change });
    for (const listener of this.#listeners)
      listener.changes({ revision: modRevision, changes: [change], committedAtMs: undefined });
    await this.clock.advance(0);
    return modRevision;
  }

  compact(): void {
    this.#compacted = this.store.revision;
  }

  subscribe(_subtrees: readonly string[], listener: SourceListener) {
    const timer = this.clock.schedule(0, () => {
      const from = listener.resumeFrom?.();
      const currentRevision = this.store.revision;
      const isResumed = this.canResume && from?.origin === this.origin && from.revision >= this.#compacted;
      const start = isResumed ? Math.min(from.revision, currentRevision) : currentRevision;
      listener.snapshot({ ...this.#at(start), currentRevision });
      const changes = this.#log.filter(({ revision }) => revision > start).map(({ change }) => change);
      listener.changes({ revision: currentRevision, changes, committedAtMs: undefined });
      this.#listeners.add(listener);
    });
    const close = async (): Promise<void> => {
      timer.cancel();
      this.#listeners.delete(listener);
    };
    return { close };
  }

  load = async (): Promise<Snapshot> => this.#at(this.store.revision);
  close = (): Promise<void> => Promise.resolve();

  #at(revision: number): Snapshot {
    const pairs = new Map<string, Pair>();
    for (const { change } of this.#log.filter((entry) => entry.revision <= revision)) {
      if (change.type === 'put') pairs.set(change.pair.key, change.pair);
      else pairs.delete(keyOfChange(change));
    }
    return { origin: this.origin, revision, pairs: [...pairs.values()] };
  }
}

let lastLease = 0n;

/** One process with hooks. Its commands take 100 ms, and fail if `fails` says so. */
export class Host {
  /** `COMMAND: KEY KEY`, with `-KEY` for a deletion and `(GAP)` first, for each run that has ended by itself. */
  readonly attempts: string[] = [];
  readonly succeeded: string[] = [];
  readonly runs: HookRun[] = [];
  readonly hooks: HookSet;
  readonly #source: HistorySource;
  readonly #disk: Map<string, string>;
  fails: (run: string) => boolean = () => false;
  /** Thrown instead of starting a command. */
  startError: Error | undefined;
  running = 0;
  #isDead = false;

  constructor(source: HistorySource, disk = new Map<string, string>(), coordinator?: HookCoordinator) {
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
    const { store } = source;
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
          resolve(commandResult(ok, text));
        };
        const cancel = (): void => end(false);
        const timer = clock.schedule(100, () => {
          this.attempts.push(text);
          const ok = !this.fails(text);
          if (ok) this.succeeded.push(text);
          end(ok);
        });
        this.running++;
        signal?.addEventListener('abort', cancel);
      });
    this.hooks = new HookSet({
      source,
      run,
      clock,
      log: silentLog,
      stateFiles: {
        readText: async (name) => disk.get(name),
        saveText: (name, text) => alive(async () => void disk.set(name, text)),
      },
      coordinator:
        coordinator ??
        new StoreHookCoordinator(() => 'host', {
          clock,
          leases: { next: () => ++lastLease },
          store: {
            read: (...args) => alive(() => store.read(...args)),
            grant: (...args) => alive(() => store.grant(...args)),
            renew: (...args) => alive(() => store.renew(...args)),
            revoke: (...args) => alive(() => store.revoke(...args)),
            put: (...args) => alive(() => store.put(...args)),
          },
        }),
      onChange: (_report, run) => run && this.runs.push(run),
    });
  }

  static withoutCoordinator(source: HistorySource): Host {
    return new Host(source, new Map(), NO_COORDINATOR);
  }

  /** Sets the hooks, and lets them start. */
  async set(...hooks: readonly Hook[]): Promise<this> {
    await Promise.all([this.hooks.setHooks(hooks), this.#source.clock.advance(200)]);
    return this;
  }

  /** Ends the process without any cleanup, and returns its successor, which has no hooks yet. */
  crash(): Host {
    this.#isDead = true;
    return new Host(this.#source, this.#disk);
  }

  get state(): string | undefined {
    return this.hooks.reports()[0]?.state.is;
  }
}

function commandResult(ok: boolean, output: string) {
  return { ok, exit: { type: 'exited', code: ok ? 0 : 1 } as const, output, durationMs: 100 };
}
