import { isWithin } from '../../../lib/index.ts';
import { truncatedList } from '../../../lib/text/index.ts';
import type { ReservedDirectory, Resource } from '../../confdir/index.ts';

/** Maximum number of other resources named in a conflict. */
const MAX_NAMED = 10;

/** Who gets a destination that at least one resource claims. */
export interface Decision {
  readonly owner: Resource | undefined;
  readonly rejected: readonly { readonly resource: Resource; readonly reason: string }[];
}

interface ClaimedPath {
  /** The real path, with links resolved. */
  readonly path: string;
  /** By name. */
  readonly claimants: Map<string, Resource>;
}

/**
 * Decides which resource gets which file. A plain resource always gets its own. An item gets none that another resource
 * or item claims too, under whatever name, and none in a reserved directory.
 */
export class Claims {
  readonly #reserved: readonly ReservedDirectory[];
  readonly #destinations = new Map<string, ClaimedPath>();
  /** The destinations that lead to each real path. */
  readonly #aliases = new Map<string, Set<string>>();

  /** The directories must be real paths. */
  constructor(reserved: readonly ReservedDirectory[]) {
    this.#reserved = reserved;
  }

  clone(): Claims {
    const copy = new Claims(this.#reserved);
    for (const { path, claimants } of this.#destinations.values())
      for (const resource of claimants.values()) copy.add(resource, path);
    return copy;
  }

  /** Adds a claim to the real path of a destination. Returns the destinations for which the decision may change. */
  add(resource: Resource, path: string): readonly string[] {
    const { dest, name } = resource;
    const destination = this.#destinations.getOrInsert(dest, { path, claimants: new Map() });
    destination.claimants.set(name, resource);
    return [...this.#aliases.getOrInsertComputed(destination.path, () => new Set()).add(dest)];
  }

  /** Withdraws a claim, if there is one. Returns the destinations for which the decision may change. */
  delete({ dest, name }: Pick<Resource, 'dest' | 'name'>): readonly string[] {
    const destination = this.#destinations.get(dest);
    if (destination?.claimants.delete(name) !== true) return [];
    const aliases = this.#aliases.get(destination.path) ?? new Set();
    const affected = [...aliases];
    if (destination.claimants.size === 0) {
      this.#destinations.delete(dest);
      aliases.delete(dest);
      if (aliases.size === 0) this.#aliases.delete(destination.path);
    }
    return affected;
  }

  /** Whether a claimed destination leads to this real path. */
  hasPath(path: string): boolean {
    return this.#aliases.has(path);
  }

  /** Returns undefined if nothing claims the destination. */
  decide(dest: string): Decision | undefined {
    const destination = this.#destinations.get(dest);
    if (destination === undefined) return undefined;
    const { path } = destination;
    const claimants = [...destination.claimants.values()];
    const names = [...(this.#aliases.get(path) ?? [])]
      .flatMap((alias) => [...(this.#destinations.get(alias)?.claimants.keys() ?? [])])
      .sort();
    const reserved = this.#reserved.find(({ directory }) => isWithin(directory, path));
    if (reserved === undefined && names.length === 1) return { owner: claimants[0], rejected: [] };

    const reasonFor = ({ name }: Resource): string => {
      if (reserved !== undefined) return `lies inside ${reserved.name} ${reserved.directory}`;
      const others = names.slice(0, MAX_NAMED + 1).filter((other) => other !== name);
      return `is claimed by ${truncatedList(others, MAX_NAMED, names.length - 1)} too`;
    };
    return {
      owner: claimants.find(({ item }) => item === undefined),
      rejected: claimants
        .filter(({ item }) => item !== undefined)
        .map((resource) => ({ resource, reason: reasonFor(resource) })),
    };
  }
}
