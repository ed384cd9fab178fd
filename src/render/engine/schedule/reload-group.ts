import { substitute } from '../../../lib/subprocess/index.js';
import type { Resource } from '../../confdir/index.js';
import type { Target } from '../target/target.js';
import { Pacing } from './pacing.js';

/** The files of a service share a reload group, and so do those of a `[[group]]` and those with one reload command. */
export function reloadGroupKey({ dest, service, reloadCmd, groupName }: Resource): string {
  // A service reads all of its files whenever it reloads.
  if (service !== undefined) return `service ${service.id}`;
  if (groupName !== undefined) return `group ${groupName}`;
  return reloadCmd === undefined
    ? `dest ${dest}`
    : `reload ${JSON.stringify(substitute(reloadCmd, { src: dest, dest }))}`;
}

/** The input of one pass. */
export interface Work {
  readonly due: readonly Target[];
  /** The due targets, and the others that matter to the pass: see {@link ReloadGroup.involved}. */
  readonly members: readonly Target[];
  /** Either all due targets are swapped, or none. */
  readonly atomic: boolean;
  readonly pacing: Pacing;
}

/**
 * Targets that are reloaded together, and those of them that are due. Targets that become due during a pass are left
 * to the next one, which renders only the newest revision.
 */
export class ReloadGroup {
  readonly members = new Set<Target>();
  readonly pacing = new Pacing();
  /** Failed reload commands in a row. */
  failures = 0;
  /** Resolves when its passes have ended; undefined if none is running. */
  running: Promise<void> | undefined;
  readonly #due = new Set<Target>();
  /** Files of an atomic group that could not be swapped. They are part of each pass until they can be. */
  #blocked: readonly Target[] = [];
  #reloadIsDue = false;
  /** Members that belong to a `[[group]]`. */
  readonly #grouped = new Set<Target>();
  /** Ascending in the order in which the members have joined. */
  readonly #order = new WeakMap<Target, number>();
  #joined = 0;
  /** Members that are new, in a pass, or have work left from one. */
  readonly #busy = new Set<Target>();
  /** See {@link representativesOf}. Undefined if they have to be chosen again. */
  #representatives: ReadonlySet<Target> | undefined = new Set();

  /** Whether its files are swapped all together or not at all: one of them belongs to a `[[group]]`. */
  get atomic(): boolean {
    return this.#grouped.size > 0;
  }

  /** The files that the next pass renders. */
  get due(): readonly Target[] {
    return this.#due.size === 0 ? [] : [...new Set([...this.#due, ...this.#blocked])];
  }

  /** Whether its service hasn't taken all files in place yet. */
  get isUnproven(): boolean {
    return [...this.members].some(
      ({ resource, state }) => resource.service !== undefined && state.reload === 'pending',
    );
  }

  /**
   * The members that a pass has to consider, in order: those that are due or have work left, and a few that stand for
   * the idle ones. So the cost of a pass doesn't depend on the size of the group.
   */
  get involved(): readonly Target[] {
    const representatives = this.#representatives ?? this.members;
    const involved = new Set([...representatives, ...this.#busy, ...this.#due, ...this.#blocked]);
    return [...involved].sort((a, b) => (this.#order.get(a) ?? 0) - (this.#order.get(b) ?? 0));
  }

  /** Leaves the members that have no work left out of later passes. `nowMs` is in Unix milliseconds. */
  releaseIdle(nowMs: number): void {
    const { involved } = this;
    this.#representatives = representativesOf(involved, nowMs);
    for (const target of involved) if (!hasWorkLeft(target)) this.#busy.delete(target);
  }

  join(target: Target): void {
    this.members.add(target);
    this.#order.set(target, this.#joined++);
    this.#busy.add(target);
    if (target.resource.groupName !== undefined) this.#grouped.add(target);
  }

  /** A renderer that is stopping no longer swaps files, but may still reload. */
  hasWork(isStopping: boolean): boolean {
    return this.#reloadIsDue || (!isStopping && this.#due.size > 0);
  }

  leave(target: Target): void {
    this.members.delete(target);
    this.#grouped.delete(target);
    this.#busy.delete(target);
    if (this.#representatives?.has(target) === true) this.#representatives = undefined;
    this.#due.delete(target);
    this.#blocked = this.#blocked.filter((other) => other !== target);
  }

  add(target: Target): void {
    this.#due.add(target);
  }

  /** Makes the next pass retry the reload. */
  reloadAgain(): void {
    this.#reloadIsDue = true;
  }

  /** Runs a task once no other group works on an involved member, and keeps those members locked until it ends. */
  async withLock(task: () => Promise<void>): Promise<void> {
    for (;;) {
      // All locks are requested in one turn, so that two groups can't deadlock.
      const asked = this.involved;
      const releases = await Promise.all(asked.map((target) => target.acquire()));
      try {
        // A member that has left belongs to another group now, and one that has become involved isn't locked.
        const { involved } = this;
        if (asked.length === involved.length && asked.every((target, at) => target === involved[at]))
          return await task();
      } finally {
        for (const release of releases) release();
      }
    }
  }

  /** Returns everything that is due, for the next pass. */
  take(isStopping: boolean): Work {
    const due = isStopping ? [] : this.due;
    const members = this.involved;
    for (const target of members) this.#busy.add(target);
    this.#due.clear();
    this.#reloadIsDue = false;
    return { due, members, atomic: this.atomic, pacing: this.pacing };
  }

  /** Records the targets that could not be swapped together. */
  block(targets: readonly Target[]): void {
    this.#blocked = targets.filter((target) => this.members.has(target));
  }
}

/** Whether a later pass has to finish the swap or the reload of a file, or may try it again. */
function hasWorkLeft({ state, unreloadedFrom }: Target): boolean {
  const { swap, reload, refused } = state;
  return swap !== undefined || reload === 'pending' || refused !== undefined || unreloadedFrom !== undefined;
}

/**
 * Chooses the members from which a pass learns about the whole group: one of each resource, since the items of a
 * `for_each` have the same settings, if possible one that has a file; and the one that was reloaded last.
 */
function representativesOf(members: readonly Target[], nowMs: number): ReadonlySet<Target> {
  const byResource = new Map<string, Target>();
  let last: { readonly target: Target; readonly at: number } | undefined;
  for (const target of members) {
    const { resource, state } = target;
    const name = resource.item?.of ?? resource.name;
    if (byResource.get(name)?.state.applied === undefined) byResource.set(name, target);
    // A reload that seems to be in the future doesn't count for min_reload_interval.
    const at = state.lastReload?.at ?? 0;
    if (at <= nowMs && at > (last?.at ?? 0)) last = { target, at };
  }
  return new Set([...byResource.values(), ...(last === undefined ? [] : [last.target])]);
}
