import { type Clock, type Log, withTimeout } from '../../lib/io/index.ts';
import type { Reason } from '../../proto/generated/render.ts';
import { encodeReason } from '../../render/index.ts';
import { type Entry, singleKey } from '../api.ts';
import { HOSTS_PREFIX } from '../keys.ts';
import { type FollowListener, follow } from '../records/follow.ts';
import { IgnoredRecord } from '../records/parse.ts';
import { type Halt, haltOf, haltReason } from './list.ts';
import { parseRollout, ROLLOUTS_PREFIX } from './record.ts';
import { type FailedHostState, RolloutStore, type SlotDeps } from './store.ts';

/** A status must be answered even if the store has no majority. */
const READ_TIMEOUT_MS = 1_000;

interface RolloutHaltsOptions {
  readonly store: { open(): Promise<Omit<SlotDeps, 'log'> | undefined> };
  readonly clock: Clock;
  readonly log: Log;
  /** Returns this host's name. */
  readonly name: () => string;
  /** See `NextStep.store_flags` in render.proto. */
  readonly storeFlags: readonly string[];
  /** Resolves when the store has what follows from this host's changes so far, such as the end of a halt. */
  readonly flush: () => Promise<void>;
  readonly onChange: (rollout: string) => void;
}

interface KnownHalt {
  readonly halt: Halt;
  /** A watch only tells whether the host is gone. */
  readonly hostState: FailedHostState;
}

interface Watched {
  readonly ended: AbortController;
  /** Ends the watch of the report of the host at which the rollout is halted. */
  hostWatch: AbortController;
  state: KnownHalt | 'not halted' | 'unread';
}

/** Watches whether the rollouts of this host's files are halted. A halt can last although no file is waiting. */
export class RolloutHalts {
  readonly #options: RolloutHaltsOptions;
  readonly #rollouts = new Map<string, Watched>();
  #isClosed = false;

  constructor(options: RolloutHaltsOptions) {
    this.#options = options;
  }

  /** Sets the rollouts that conf.d declares. */
  declare(names: readonly string[]): void {
    for (const [name, { ended, hostWatch }] of this.#rollouts) {
      if (names.includes(name)) continue;
      ended.abort();
      hostWatch.abort();
      this.#rollouts.delete(name);
    }
    for (const name of names) if (!this.#isClosed && !this.#rollouts.has(name)) void this.#watch(name);
  }

  /** The halts as the watches have last shown them. */
  list(): Reason[] {
    return [...this.#rollouts].flatMap(([name, { state }]) => this.#explain(name, state));
  }

  /** Like {@link list}, but without a halt that has just ended. Never rejects. */
  async confirmed(): Promise<Reason[]> {
    return (await this.#reread()).flatMap(([name, state]) => this.#explain(name, state));
  }

  /**
   * The halts that a wait on this host reports. While the failed host runs, only that host does, because another one may
   * be done with a correction before the failed one has ended the halt. Never rejects.
   */
  async forWait(): Promise<Reason[]> {
    return (await this.#reread()).flatMap(([name, state]) =>
      typeof state === 'object' && state.hostState === 'running' && state.halt.host !== this.#options.name()
        ? []
        : this.#explain(name, state),
    );
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.declare([]);
    return Promise.resolve();
  }

  #explain(rollout: string, state: Watched['state']): Reason[] {
    if (typeof state !== 'object') return [];
    const reason = haltReason(rollout, state.halt, state.hostState === 'gone');
    return [encodeReason(reason, { dest: '', storeFlags: this.#options.storeFlags })];
  }

  /** Reads the rollouts that may be halted. If the store doesn't answer, what the watch has shown stands. */
  #reread(): Promise<(readonly [string, Watched['state']])[]> {
    const doubtful = [...this.#rollouts].filter(([, { state }]) => state !== 'not halted');
    return Promise.all(
      doubtful.map(async ([name, watched]) => {
        const read = this.#read(name).catch(() => undefined);
        return [
          name,
          (await withTimeout(this.#options.clock, READ_TIMEOUT_MS, read)) ?? watched.state,
        ] as const;
      }),
    );
  }

  async #read(rollout: string): Promise<Watched['state']> {
    const { store, name, flush, log } = this.#options;
    const deps = await store.open();
    if (deps === undefined) return 'not halted';
    await flush();
    const keys = new RolloutStore(rollout, { ...deps, log });
    const halt = haltOf((await keys.read(name())).record);
    return halt === undefined ? 'not halted' : { halt, hostState: await keys.readFailedHost(halt) };
  }

  async #watch(name: string): Promise<void> {
    const watched: Watched = {
      ended: new AbortController(),
      hostWatch: new AbortController(),
      state: 'unread',
    };
    this.#rollouts.set(name, watched);
    const deps = await this.#options.store.open();
    if (deps === undefined) return;
    const set = (state: Watched['state']): void => {
      const before = JSON.stringify(this.#explain(name, watched.state));
      watched.state = state;
      if (JSON.stringify(this.#explain(name, state)) !== before) this.#options.onChange(name);
    };
    const onRecord: FollowListener['update'] = (entries) => {
      watched.hostWatch.abort();
      const halt = haltIn(entries.get(ROLLOUTS_PREFIX + name));
      if (halt === undefined) return set('not halted');
      set({ halt, hostState: 'unknown' });
      if (!halt.hadReport) return;
      const update: FollowListener['update'] = ({ size }) =>
        set({ halt, hostState: size === 0 ? 'gone' : 'unknown' });
      watched.hostWatch = new AbortController();
      void follow(singleKey(HOSTS_PREFIX + halt.host), { update }, deps, watched.hostWatch.signal);
    };
    await follow(singleKey(ROLLOUTS_PREFIX + name), { update: onRecord }, deps, watched.ended.signal);
  }
}

function haltIn(entry: Entry | undefined): Halt | undefined {
  const record = entry && parseRollout(entry);
  return record === undefined || record instanceof IgnoredRecord ? undefined : haltOf(record);
}
