import { realPath, realPaths } from '../../lib/fs/index.ts';
import { isWithin } from '../../lib/index.ts';
import type { ConfdFile, Resource } from './types.ts';

/** A directory that must not contain any destination. */
export interface ReservedDirectory {
  readonly directory: string;
  /** Name in messages, such as `the templates directory`. */
  readonly name: string;
}

/** A resource that claims a destination, and the version of the file that defines it. */
interface Claim {
  readonly resource: Resource;
  readonly version: ConfdFile;
}

/** Maximum number of other claimants that a message lists. */
const MAX_NAMED = 3;

/**
 * Decides which file may write to which destination. Each destination (its real path, with links resolved) has one
 * owner: the file that owned it before keeps it. If several files claim a destination that none of them owned, all are
 * rejected, so that the result doesn't depend on the order of the files.
 */
export class Ownership {
  readonly #reserved: readonly ReservedDirectory[];
  readonly #real: ReadonlyMap<string, string>;
  /**
   * Claims by destination. A claim remains even if its file reverts to an earlier version, because the current file
   * still claims it.
   */
  readonly #claims = new Map<string, Claim[]>();
  /** Previous owner of each destination. */
  readonly #owners = new Map<string, string>();

  private constructor(reserved: readonly ReservedDirectory[], real: ReadonlyMap<string, string>) {
    this.#reserved = reserved;
    this.#real = real;
  }

  /** `files` must contain every file whose destinations will be looked up. */
  static async open(reserved: readonly ReservedDirectory[], files: readonly ConfdFile[]): Promise<Ownership> {
    const dests = new Set(files.flatMap(({ resources }) => resources.map(({ dest }) => dest)));
    const real = await realPaths(dests);
    const directories = reserved.map(async ({ directory, name }) => ({
      directory: await realPath(directory),
      name,
    }));
    return new Ownership(await Promise.all(directories), real);
  }

  /** Records that this file already owned its destinations. */
  recordOwner({ file, resources }: ConfdFile): void {
    for (const resource of resources) this.#owners.set(this.#realDest(resource), file);
  }

  add(version: ConfdFile): void {
    for (const resource of version.resources) {
      const dest = this.#realDest(resource);
      this.#claims.getOrInsert(dest, []).push({ resource, version });
    }
  }

  /** Returns the file versions that claim a destination of this one. */
  competingVersions({ resources }: ConfdFile): readonly ConfdFile[] {
    return resources
      .flatMap((resource) => this.#claims.get(this.#realDest(resource)) ?? [])
      .map(({ version }) => version);
  }

  /** Returns the reserved directory that contains the destination. */
  reservedFor(resource: Resource): ReservedDirectory | undefined {
    return this.#reserved.find(({ directory }) => isWithin(directory, this.#realDest(resource)));
  }

  /** Returns why a resource can't have its destination, or undefined if it can. */
  conflict(resource: Resource, version: ConfdFile): string | undefined {
    const inside = this.reservedFor(resource);
    if (inside !== undefined)
      return `dest ${resource.dest} lies inside ${inside.name} ${inside.directory}: choose another place`;
    const dest = this.#realDest(resource);
    const claims = this.#claims.get(dest) ?? [];
    if (claims.length < 2) return undefined;
    const owner = this.#owners.get(dest);
    const ownerClaim = claims.find((other) => other.version.file === owner);
    if (ownerClaim !== undefined && owner !== version.file) {
      const { file, line } = ownerClaim.resource.position;
      return `dest ${resource.dest} belongs to ${file}:${line}: choose another one, or remove one of the two`;
    }
    const competitors = claims.filter(
      (other) =>
        other.resource !== resource &&
        (other.version === version || (ownerClaim === undefined && other.version.file !== version.file)),
    );
    if (competitors.length === 0) return undefined;
    const named = competitors
      .slice(0, MAX_NAMED)
      .map(({ resource: { position } }) => `${position.file}:${position.line}`);
    if (competitors.length > MAX_NAMED) named.push(`${competitors.length - MAX_NAMED} more`);
    return `dest ${resource.dest} is claimed by ${named.join(', ')} too: neither is rendered until one is changed`;
  }

  #realDest({ dest }: Resource): string {
    return this.#real.get(dest) ?? dest;
  }
}
