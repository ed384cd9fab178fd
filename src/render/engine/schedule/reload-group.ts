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
  /** All targets of the group: one that isn't due may still need a reload. */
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

  join(target: Target): void {
    this.members.add(target);
    if (target.resource.groupName !== undefined) this.#grouped.add(target);
  }

  /** A renderer that is stopping no longer swaps files, but may still reload. */
  hasWork(isStopping: boolean): boolean {
    return this.#reloadIsDue || (!isStopping && this.#due.size > 0);
  }

  leave(target: Target): void {
    this.members.delete(target);
    this.#grouped.delete(target);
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

  /** Waits until no other group works on any member. Returns a function that releases them. */
  async lock(): Promise<() => void> {
    for (;;) {
      // All locks are requested in one turn, so that two groups can't deadlock.
      const asked = [...this.members];
      const releases = await Promise.all(asked.map((target) => target.acquire()));
      const release = (): void => {
        for (const one of releases) one();
      };
      // A member that has left belongs to another group now, and one that has joined isn't locked.
      if (asked.length === this.members.size && asked.every((target) => this.members.has(target)))
        return release;
      release();
    }
  }

  /** Returns everything that is due, for the next pass. */
  take(isStopping: boolean): Work {
    const due = isStopping ? [] : this.due;
    this.#due.clear();
    this.#reloadIsDue = false;
    return { due, members: [...this.members], atomic: this.atomic, pacing: this.pacing };
  }

  /** Records the targets that could not be swapped together. */
  block(targets: readonly Target[]): void {
    this.#blocked = targets.filter((target) => this.members.has(target));
  }
}
