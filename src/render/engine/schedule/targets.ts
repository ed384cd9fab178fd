import { ConfetdError } from '../../../lib/index.js';
import { filesNamed, truncatedList } from '../../../lib/text/index.js';
import type { Resource, Wait } from '../../confdir/index.js';
import type { KeysChanged } from '../keys/changes.js';
import type { RenderPorts } from '../ports/ports.js';
import type { Target } from '../target/target.js';
import { ReloadGroup, reloadGroupKey } from './reload-group.js';

/** Targets that are due once their keys have been quiet for a while. */
export interface Delayed {
  /** Identifies the debounce window. */
  readonly key: Target | ReloadGroup;
  readonly wait: Wait;
  readonly targets: Iterable<Target>;
}

/** Maximum number of files listed in an error. */
const MAX_NAMED = 20;

/** The targets that result from conf.d and the keys, by destination, and their reload groups. */
export class Targets {
  readonly #byDest = new Map<string, Target>();
  readonly #groups = new Map<string, ReloadGroup>();

  [Symbol.iterator](): Iterator<Target> {
    return this.#byDest.values();
  }

  get groups(): readonly ReloadGroup[] {
    return [...this.#groups.values()];
  }

  get isEmpty(): boolean {
    return this.#byDest.size === 0;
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
    this.groupOf(target).join(target);
  }

  remove(target: Target): void {
    this.#byDest.delete(target.resource.dest);
    this.groupOf(target).leave(target);
  }

  /** Replaces a target's resource. Must be called between two passes of the target, so that each sees one version. */
  change(target: Target, resource: Resource): void {
    this.groupOf(target).leave(target);
    target.resource = resource;
    this.groupOf(target).join(target);
  }

  dropEmptyGroups(): void {
    for (const [key, { members }] of this.#groups) if (members.size === 0) this.#groups.delete(key);
  }

  /** Records changes with the targets that depend on them. Returns the targets that need a pass. */
  touch(keys: KeysChanged): { readonly now: readonly Target[]; readonly later: readonly Delayed[] } {
    const now: Target[] = [];
    const later: Delayed[] = [];
    for (const target of this) {
      if (keys.names === undefined) target.settle(keys.range);
      const touched = keys.names !== undefined && keys.names.size > 0 && target.touch(keys);
      const { wait } = target.resource;
      if (touched && wait !== undefined && target.tried) {
        // The files of an atomic group change together, so they wait as one.
        const group = this.groupOf(target);
        later.push(
          group.atomic
            ? { key: group, wait, targets: group.members }
            : { key: target, wait, targets: [target] },
        );
      } else if (touched || keys.names === undefined || target.heldByKeys === 'behind') now.push(target);
    }
    return { now, later };
  }

  /** The files of a service that may be waiting for this host's turn in a rollout. */
  waitingFor(rollout: string): readonly Target[] {
    return this.groups
      .map(({ members }) => [...members])
      .filter((members) => members.some(({ resource }) => resource.rollout?.name === rollout))
      .flatMap((members) => members.filter(({ phase }) => phase === 'postponed' || phase === 'held'));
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

/** Returns the targets whose files have changed since their last pass, which left them in sync or reported an edit. */
export async function editedTargets(
  targets: Iterable<Target>,
  { files, clock }: Pick<RenderPorts, 'files' | 'clock'>,
): Promise<readonly Target[]> {
  const settled = [...targets].filter(isSettled);
  const edited: Target[] = [];
  for (let at = 0; at < settled.length; at += AT_ONCE) {
    if (at > 0) await clock.yield();
    for (const target of settled.slice(at, at + AT_ONCE)) {
      const version = await files.version(target.resource.dest);
      // A pass may have begun or ended meanwhile.
      if (isSettled(target) && version !== target.fileVersion) edited.push(target);
    }
  }
  return edited;
}

function isSettled({ phase, unsettledFrom, fileVersion }: Target): boolean {
  const isAtRest = phase === 'in_sync' || phase === 'held';
  return isAtRest && unsettledFrom === undefined && fileVersion !== undefined;
}
