import { isDeepStrictEqual } from 'node:util';
import { Mutex } from '../../lib/index.js';
import type { Clock, Log } from '../../lib/io/index.js';
import type { RunCommand } from '../../lib/subprocess/index.js';
import { wellFormed } from '../../lib/text/index.js';
import type { Change, ChangeBatch, Pair, Snapshot, Source, SourceSubscription } from '../backends/index.js';
import { combinedSubtrees, inSubtrees, keyOfChange } from '../backends/index.js';
import type { Hook } from '../confdir/index.js';
import type { HookBatch } from './input.js';
import { HookRunner } from './runner.js';

interface HookSetDeps {
  readonly source: Source;
  readonly run: RunCommand;
  readonly clock: Clock;
  readonly log: Log;
}

interface ActiveHook {
  readonly hook: Hook;
  readonly runner: HookRunner;
}

/**
 * Runs the `[[hook]]` tables of conf.d: commands that are triggered by key changes. They share one watch of the source.
 * Changes that happen while the source is disconnected, or while the hooks are replaced, are found by comparing the new
 * snapshot with the known versions. So no changed key is missed, but several changes to one key in such a gap are
 * reported as one.
 */
export class HookSet {
  readonly #deps: HookSetDeps;
  #active = new Map<string, ActiveHook>();
  #subtrees: readonly string[] = [];
  #subscription: SourceSubscription | undefined;
  /** The newest known version of each key. Undefined before the first snapshot, which triggers no hook. */
  #known: Map<string, Version> | undefined;
  /** The subtrees that `#known` covers. */
  #knownSubtrees: readonly string[] = [];
  #origin = '';
  /** Whether the source is disconnected. */
  #isSuspended = false;
  readonly #mutex = new Mutex();

  constructor(deps: HookSetDeps) {
    this.#deps = deps;
  }

  /** Replaces the hooks. An unchanged hook keeps its pending changes. */
  setHooks(hooks: readonly Hook[]): Promise<void> {
    return this.#mutex.run(() => this.#replace(hooks));
  }

  /** Terminates running commands and starts no new ones. */
  async close(): Promise<void> {
    await this.setHooks([]);
  }

  async #replace(hooks: readonly Hook[]): Promise<void> {
    const previous = this.#active;
    this.#active = new Map();
    for (const hook of hooks) {
      const kept = previous.get(hook.name);
      if (kept !== undefined && haveSameSettings(kept.hook, hook)) {
        this.#active.set(hook.name, kept);
        previous.delete(hook.name);
      } else {
        this.#active.set(hook.name, { hook, runner: this.#createRunner(hook) });
      }
    }
    await Promise.all([...previous.values()].map(({ runner }) => runner.close()));
    const subtrees = combinedSubtrees(hooks);
    if (subtrees.join('\n') === this.#subtrees.join('\n')) return;
    await this.#subscription?.close();
    const known = this.#known;
    this.#subtrees = subtrees;
    this.#subscription =
      hooks.length === 0
        ? undefined
        : this.#deps.source.subscribe(subtrees, {
            snapshot: (snapshot) => this.#onSnapshot(snapshot),
            changes: (batch) => this.#onChanges(batch),
            connected: () => this.#onReconnect(),
            disconnected: (reason) => this.#onDisconnect(reason),
          });
    this.#known = hooks.length === 0 ? undefined : known;
  }

  #onDisconnect(reason: string): void {
    if (this.#isSuspended) return;
    this.#isSuspended = true;
    this.#deps.log.warn({ source: this.#deps.source.name }, `hooks are suspended: ${reason}`);
  }

  #onReconnect(): void {
    if (!this.#isSuspended) return;
    this.#isSuspended = false;
    this.#deps.log.info({ source: this.#deps.source.name }, 'hooks resume');
  }

  #createRunner(hook: Hook): HookRunner {
    const { run, clock, log } = this.#deps;
    const { name, command, timeoutMs, sensitive } = hook;
    return new HookRunner({ name, command, timeoutMs, sensitive, run, clock, log, retry: 'again' });
  }

  #onSnapshot(snapshot: Snapshot): void {
    const versions = new Map(snapshot.pairs.map((pair) => [pair.key, versionOf(pair)]));
    const known = this.#known;
    // Keys that weren't watched before have no previous state to compare with.
    const watchedBefore = this.#knownSubtrees;
    this.#knownSubtrees = this.#subtrees;
    const comparable = known !== undefined && this.#origin === snapshot.origin;
    this.#known = versions;
    this.#origin = snapshot.origin;
    if (!comparable) return;
    const changes: Change[] = [];
    for (const pair of snapshot.pairs) {
      const before = known.get(pair.key);
      const changed = before === undefined ? inSubtrees(watchedBefore, pair.key) : before !== versionOf(pair);
      if (changed) changes.push({ type: 'put', pair });
    }
    for (const key of known.keys()) {
      if (!versions.has(key) && inSubtrees(this.#subtrees, key)) {
        changes.push({ type: 'delete', key, modRevision: snapshot.revision });
      }
    }
    this.#dispatch({ revision: snapshot.revision, changes, committedAtMs: undefined });
  }

  #onChanges(batch: ChangeBatch): void {
    for (const change of batch.changes) {
      if (change.type === 'put') this.#known?.set(change.pair.key, versionOf(change.pair));
      else this.#known?.delete(change.key);
    }
    this.#dispatch(batch);
  }

  #dispatch(batch: ChangeBatch): void {
    if (batch.changes.length === 0) return;
    for (const { hook, runner } of this.#active.values()) runner.push(toHookBatch(batch, hook.subtrees));
  }
}

/** Identifies a state of a key: its revision, or its value if the source has no revisions. */
type Version = number | string;

function versionOf({ modRevision, value }: Pair): Version {
  return modRevision === 0 ? value : modRevision;
}

function haveSameSettings(a: Hook, b: Hook): boolean {
  return isDeepStrictEqual(
    [a.command, a.subtrees, a.timeoutMs, a.sensitive],
    [b.command, b.subtrees, b.timeoutMs, b.sensitive],
  );
}

/** Converts a batch of the source for a hook: only the changes in the hook's subtrees. */
export function toHookBatch(batch: ChangeBatch, subtrees: readonly string[]): HookBatch {
  const relevant = batch.changes.filter((change) => inSubtrees(subtrees, keyOfChange(change)));
  const events = relevant.map((change) => {
    const { key, value, modRevision } = change.type === 'put' ? change.pair : { ...change, value: '' };
    // The events are written to standard input as JSON, which must be valid UTF-8.
    return { type: change.type, key: wellFormed(key), value: wellFormed(value), modRevision };
  });
  return { revision: batch.revision, events };
}
