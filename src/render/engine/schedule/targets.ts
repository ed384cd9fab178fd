import { ConfetdError } from '../../../lib/index.js';
import { withTimeout } from '../../../lib/io/index.js';
import { filesNamed, truncatedList } from '../../../lib/text/index.js';
import type { Resource, Wait } from '../../confdir/index.js';
import { KeyIndex } from '../core/key-index.js';
import { PendingRevisions } from '../core/pending-revisions.js';
import type { RenderDeps } from '../deps.js';
import type { KeysChanged, Range } from '../keys/changes.js';
import { selectorOf } from '../keys/selector.js';
import type { Target } from '../target/target.js';
import { ReloadGroup, reloadGroupKey, type Work } from './reload-group.js';

/** Targets that are due once their keys have been quiet for a while. */
export interface Delayed {
  /** Identifies the debounce window. */
  readonly key: Target | ReloadGroup;
  readonly wait: Wait;
  readonly targets: Iterable<Target>;
}

/** Maximum number of files listed in an error. */
const MAX_NAMED = 20;

/**
 * The targets that result from conf.d and the keys, by destination, and their reload groups. The cost of a change
 * depends only on the targets that it affects.
 */
export class Targets {
  readonly #byDest = new Map<string, Target>();
  readonly #groups = new Map<string, ReloadGroup>();
  /** The keys of the groups that may have no members. */
  readonly #deserted = new Set<string>();
  /** Ascending in the order in which the targets were added. */
  readonly #order = new WeakMap<Target, number>();
  #added = 0;
  readonly #index = new KeyIndex<Target>();
  /** Targets that see every change: they are being rendered, or wait for the source to catch up. */
  readonly #unindexed = new Set<Target>();
  readonly #pending = new PendingRevisions<Target>();
  readonly #reportingDrift = new Set<Target>();

  [Symbol.iterator](): Iterator<Target> {
    return this.#byDest.values();
  }

  get groups(): readonly ReloadGroup[] {
    return [...this.#groups.values()];
  }

  get isEmpty(): boolean {
    return this.#byDest.size === 0;
  }

  /** The first revision that a target hasn't applied and reloaded yet; Infinity if there is none. */
  get oldestPendingRevision(): number {
    return this.#pending.oldest;
  }

  /** The targets with `on_drift = "report"`. */
  get reportingDrift(): ReadonlySet<Target> {
    return this.#reportingDrift;
  }

  at(dest: string): Target | undefined {
    return this.#byDest.get(dest);
  }

  has(target: Target): boolean {
    return this.#byDest.get(target.resource.dest) === target;
  }

  groupOf({ resource }: Target): ReloadGroup {
    const key = reloadGroupKey(resource);
    const group = this.#groups.get(key) ?? new ReloadGroup();
    this.#groups.set(key, group);
    return group;
  }

  add(target: Target): void {
    this.#byDest.set(target.resource.dest, target);
    this.#order.set(target, this.#added++);
    this.#join(target);
  }

  remove(target: Target): void {
    this.#byDest.delete(target.resource.dest);
    this.#leave(target);
  }

  /** Replaces a target's resource. Must be called between two passes of the target, so that each sees one version. */
  change(target: Target, resource: Resource): void {
    this.#leave(target);
    target.resource = resource;
    this.#join(target);
  }

  #join(target: Target): void {
    this.groupOf(target).join(target);
    if (target.resource.onDrift === 'report') this.#reportingDrift.add(target);
    this.#reindex(target);
    this.#updatePending(target);
  }

  #leave(target: Target): void {
    this.groupOf(target).leave(target);
    this.#deserted.add(reloadGroupKey(target.resource));
    for (const all of [this.#index, this.#unindexed, this.#pending, this.#reportingDrift]) all.delete(target);
  }

  dropEmptyGroups(): void {
    for (const key of this.#deserted) if (this.#groups.get(key)?.members.size === 0) this.#groups.delete(key);
    this.#deserted.clear();
  }

  /** Requires a pass for these revisions, even if nothing changed for the file. */
  settle(target: Target, range: Range): void {
    target.settle(range);
    this.#updatePending(target);
  }

  /** Takes the work of a locked group. What its due targets depend on is unknown until {@link endPass}. */
  beginPass(group: ReloadGroup, isStopping: boolean): Work {
    const work = group.take(isStopping);
    for (const target of work.due) this.#unindexed.add(target);
    return work;
  }

  /** Must be called once the results of a pass are recorded. `nowMs` is in Unix milliseconds. */
  endPass(group: ReloadGroup, { due }: Work, nowMs: number): void {
    for (const target of due) this.#reindex(target);
    for (const target of group.involved) this.#updatePending(target);
    group.releaseIdle(nowMs);
  }

  #reindex(target: Target): void {
    if (!this.has(target)) return;
    this.#index.set(target, selectorOf(target.resource, target.relevantLookups));
    if (target.heldByKeys === 'behind') this.#unindexed.add(target);
    else this.#unindexed.delete(target);
  }

  #updatePending(target: Target): void {
    const { unsettledFrom = Number.POSITIVE_INFINITY, unreloadedFrom = Number.POSITIVE_INFINITY } = target;
    if (this.has(target)) this.#pending.set(target, Math.min(unsettledFrom, unreloadedFrom));
  }

  /** The targets that changed keys may affect, in order, each with the names that may matter to it. */
  #candidates({ names }: KeysChanged): readonly (readonly [Target, KeysChanged['names']])[] {
    if (names === undefined) return [...this].map((target) => [target, undefined]);
    const found: Map<Target, ReadonlySet<string>> = this.#index.lookup(names);
    for (const target of this.#unindexed) found.set(target, names);
    return [...found].sort(([a], [b]) => (this.#order.get(a) ?? 0) - (this.#order.get(b) ?? 0));
  }

  /** Records changes with the targets that depend on them. Returns the targets that need a pass. */
  touch(keys: KeysChanged): { readonly now: readonly Target[]; readonly later: readonly Delayed[] } {
    const now: Target[] = [];
    const later: Delayed[] = [];
    for (const [target, names] of this.#candidates(keys)) {
      if (names === undefined) this.settle(target, keys.range);
      const touched = target.touch({ ...keys, names });
      if (touched) this.#updatePending(target);
      const { wait } = target.resource;
      if (touched && wait !== undefined && target.tried) {
        // The files of an atomic group change together, so they wait as one.
        const group = this.groupOf(target);
        later.push(
          group.atomic
            ? { key: group, wait, targets: group.members }
            : { key: target, wait, targets: [target] },
        );
      } else if (touched || names === undefined || target.heldByKeys === 'behind') now.push(target);
    }
    return { now, later };
  }

  /** The files of a service that may be waiting for this host's turn in a rollout. */
  waitingFor(rollout: string): readonly Target[] {
    return this.groups
      .map(({ members }) => [...members])
      .filter((members) => members.some(({ resource }) => resource.rollout?.name === rollout))
      .flatMap((members) =>
        members.filter(({ phase }) => phase === 'Pending' || phase === 'Blocked' || phase === 'Paused'),
      );
  }

  /**
   * Finds a target by its destination, or else by the name of its resource. Fails with `not_found`, which lists the
   * known files, or with `invalid_argument` if the resource has several files.
   */
  find(dest: string, name = ''): Target {
    const atDest = this.#byDest.get(dest);
    if (atDest !== undefined) return atDest;
    const all = [...this];
    const resources = all.map(({ resource }) => resource);
    const named = filesNamed(resources, name, dest).flatMap((file) => this.#byDest.get(file.dest) ?? []);
    if (named.length > 1)
      throw new ConfetdError(
        'invalid_argument',
        `resource ${name} has ${named.length} files: name one: ${list(named)}`,
      );
    const [only] = named;
    if (only !== undefined) return only;
    const known = all.length === 0 ? ': conf.d declares none' : `; there are: ${list(all)}`;
    throw new ConfetdError('not_found', `no resource has dest ${dest}${known}`);
  }
}

function list(targets: readonly Target[]): string {
  return truncatedList(
    targets.map(({ resource }) => resource.dest),
    MAX_NAMED,
  );
}

/** Number of files to check in one turn of the event loop. A check takes a few microseconds. */
const AT_ONCE = 500;
/** A mount that hangs must not delay the status. A later check finds its files unreachable at once. */
const MAX_CHECK_MS = 1_000;

/** Returns the targets whose files have changed since their last pass, which left them in sync or reported an edit. */
export async function editedTargets(
  targets: Iterable<Target>,
  { files, clock }: Pick<RenderDeps, 'files' | 'clock'>,
): Promise<readonly Target[]> {
  const settled = [...targets].filter(isSettled);
  const edited: Target[] = [];
  const check = async (target: Target): Promise<void> => {
    const version = await files.version(target.resource.dest).catch(() => 'unreachable');
    // A pass may have begun or ended meanwhile.
    if (isSettled(target) && version !== target.fileVersion) edited.push(target);
  };
  const checks: Promise<unknown>[] = [];
  for (let at = 0; at < settled.length; at += AT_ONCE) {
    if (at > 0) await clock.yield();
    checks.push(...settled.slice(at, at + AT_ONCE).map(check));
  }
  await withTimeout(clock, MAX_CHECK_MS, Promise.all(checks));
  return [...edited];
}

function isSettled({ phase, unsettledFrom, fileVersion }: Target): boolean {
  const isAtRest = phase === 'UpToDate' || phase === 'Blocked' || phase === 'Paused';
  return isAtRest && unsettledFrom === undefined && fileVersion !== undefined;
}
