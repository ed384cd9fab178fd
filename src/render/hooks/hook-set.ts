import { isDeepStrictEqual } from 'node:util';
import type { Clock, Log } from '../../lib/io/index.js';
import type { RunCommand } from '../../lib/subprocess/index.js';
import { wellFormed } from '../../lib/text/index.js';
import type { Change, ChangeBatch, Pair, Snapshot, Source, SourceSubscription } from '../backends/index.js';
import { combinedSubtrees, inSubtrees, keyOfChange } from '../backends/index.js';
import type { Hook } from '../confdir/index.js';
import type { HookBatch } from './input.js';
import { HookRunner } from './runner.js';

export interface HookSetPorts {
  readonly source: Source;
  readonly run: RunCommand;
  readonly clock: Clock;
  readonly log: Log;
}

interface Running {
  readonly hook: Hook;
  readonly runner: HookRunner;
}

/**
 * The daemon's `[[hook]]`s. They share one following of the source. Changes that happen while the source can't be
 * followed, or while the hooks are replaced, are found by comparing the new snapshot with the known pairs, so no
 * changed key is missed; several changes to one key in such a gap are reported as one.
 */
export class HookSet {
  readonly #ports: HookSetPorts;
  #running = new Map<string, Running>();
  #subtrees: readonly string[] = [];
  #following: SourceSubscription | undefined;
  /** The newest known version of each key, without its value; undefined before the first snapshot, which is no change. */
  #known: Map<string, Version> | undefined;
  /** The subtrees that `#known` covers. */
  #knownSubtrees: readonly string[] = [];
  #origin = '';
  /** Whether the source is disconnected. */
  #waiting = false;
  /** Serializes the replacements of hooks. */
  #exchange: Promise<void> = Promise.resolve();

  constructor(ports: HookSetPorts) {
    this.#ports = ports;
  }

  /** Replaces the hooks. An unchanged hook keeps its pending changes. */
  setHooks(hooks: readonly Hook[]): Promise<void> {
    const exchange = this.#exchange.then(() => this.#replace(hooks));
    // A failed replacement must not prevent later ones.
    this.#exchange = exchange.catch(() => undefined);
    return exchange;
  }

  /** Ends running commands and starts no new ones. */
  async close(): Promise<void> {
    await this.setHooks([]);
  }

  async #replace(hooks: readonly Hook[]): Promise<void> {
    const former = this.#running;
    this.#running = new Map();
    for (const hook of hooks) {
      const kept = former.get(hook.name);
      if (kept !== undefined && sameHook(kept.hook, hook)) {
        this.#running.set(hook.name, kept);
        former.delete(hook.name);
      } else {
        this.#running.set(hook.name, { hook, runner: this.#runner(hook) });
      }
    }
    await Promise.all([...former.values()].map(({ runner }) => runner.close()));
    const subtrees = combinedSubtrees(hooks);
    if (subtrees.join('\n') === this.#subtrees.join('\n')) return;
    await this.#following?.close();
    const known = this.#known;
    this.#subtrees = subtrees;
    this.#following =
      hooks.length === 0
        ? undefined
        : this.#ports.source.subscribe(subtrees, {
            snapshot: (snapshot) => this.#snapshot(snapshot),
            changes: (batch) => this.#changes(batch),
            connected: () => this.#found(),
            disconnected: (reason) => this.#lost(reason),
          });
    this.#known = hooks.length === 0 ? undefined : known;
  }

  #lost(reason: string): void {
    if (this.#waiting) return;
    this.#waiting = true;
    this.#ports.log.warn({ source: this.#ports.source.name }, `hooks are suspended: ${reason}`);
  }

  #found(): void {
    if (!this.#waiting) return;
    this.#waiting = false;
    this.#ports.log.info({ source: this.#ports.source.name }, 'hooks resume');
  }

  #runner(hook: Hook): HookRunner {
    const { run, clock, log } = this.#ports;
    const { name, command, timeoutMs, sensitive } = hook;
    return new HookRunner({ name, command, timeoutMs, sensitive, run, clock, log, retry: 'again' });
  }

  #snapshot(snapshot: Snapshot): void {
    const now = new Map(snapshot.pairs.map((pair) => [pair.key, versionOf(pair)]));
    const known = this.#known;
    // Keys that weren't watched before have no previous state to compare with.
    const watchedBefore = this.#knownSubtrees;
    this.#knownSubtrees = this.#subtrees;
    const comparable = known !== undefined && this.#origin === snapshot.origin;
    this.#known = now;
    this.#origin = snapshot.origin;
    if (!comparable) return;
    const changes: Change[] = [];
    for (const pair of snapshot.pairs) {
      const before = known.get(pair.key);
      const changed = before === undefined ? inSubtrees(watchedBefore, pair.key) : before !== versionOf(pair);
      if (changed) changes.push({ type: 'put', pair });
    }
    for (const key of known.keys()) {
      if (!now.has(key) && inSubtrees(this.#subtrees, key)) {
        changes.push({ type: 'delete', key, modRevision: snapshot.revision });
      }
    }
    this.#dispatch({ revision: snapshot.revision, changes, committedAtMs: undefined });
  }

  #changes(batch: ChangeBatch): void {
    for (const change of batch.changes) {
      if (change.type === 'put') this.#known?.set(change.pair.key, versionOf(change.pair));
      else this.#known?.delete(change.key);
    }
    this.#dispatch(batch);
  }

  #dispatch(batch: ChangeBatch): void {
    if (batch.changes.length === 0) return;
    for (const { hook, runner } of this.#running.values()) runner.push(toHookBatch(batch, hook.subtrees));
  }
}

/** Two pairs of one key with the same version are the same: a revision, or the value if the source has no revisions. */
type Version = number | string;

function versionOf({ modRevision, value }: Pair): Version {
  return modRevision === 0 ? value : modRevision;
}

function sameHook(a: Hook, b: Hook): boolean {
  return isDeepStrictEqual(
    [a.command, a.subtrees, a.timeoutMs, a.sensitive],
    [b.command, b.subtrees, b.timeoutMs, b.sensitive],
  );
}

/** Converts a batch of the source for a hook: only the changes in the hook's subtrees. */
export function toHookBatch(batch: ChangeBatch, subtrees: readonly string[]): HookBatch {
  const own = batch.changes.filter((change) => inSubtrees(subtrees, keyOfChange(change)));
  const events = own.map((change) => {
    const { key, value, modRevision } = change.type === 'put' ? change.pair : { ...change, value: '' };
    // The events are written to standard input as JSON, which must be valid UTF-8.
    return { type: change.type, key: wellFormed(key), value: wellFormed(value), modRevision };
  });
  return { revision: batch.revision, events };
}
