import { readlink, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { isWithin } from '../../lib/index.js';
import type { ConfdFile, Resource } from './types.js';

/** A directory that must not contain any destination, and its name in messages. */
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
 * refused, so that the result doesn't depend on the order of the files.
 */
export class Claims {
  readonly #reserved: readonly ReservedDirectory[];
  readonly #real: ReadonlyMap<string, string>;
  /**
   * Claims by destination. A claim remains even if its file reverts to an earlier version, because the current file
   * still asks for it.
   */
  readonly #claims = new Map<string, Claim[]>();
  /** Previous owner of each destination. */
  readonly #owners = new Map<string, string>();

  private constructor(reserved: readonly ReservedDirectory[], real: ReadonlyMap<string, string>) {
    this.#reserved = reserved;
    this.#real = real;
  }

  /** `files` must contain every file whose destinations will be looked up. */
  static async open(reserved: readonly ReservedDirectory[], files: readonly ConfdFile[]): Promise<Claims> {
    const dests = new Set(files.flatMap(({ resources }) => resources.map(({ dest }) => dest)));
    const real = await realPaths(dests);
    const directories = reserved.map(async ({ directory, name }) => ({
      directory: await realPath(directory),
      name,
    }));
    return new Claims(await Promise.all(directories), real);
  }

  /** Records that this file already owned its destinations. */
  own({ file, resources }: ConfdFile): void {
    for (const resource of resources) this.#owners.set(this.#destOf(resource), file);
  }

  add(version: ConfdFile): void {
    for (const resource of version.resources) {
      const dest = this.#destOf(resource);
      const claims = this.#claims.get(dest);
      if (claims === undefined) this.#claims.set(dest, [{ resource, version }]);
      else claims.push({ resource, version });
    }
  }

  /** Returns the file versions that claim a destination of this one. */
  rivalsOf({ resources }: ConfdFile): readonly ConfdFile[] {
    return resources
      .flatMap((one) => this.#claims.get(this.#destOf(one)) ?? [])
      .map(({ version }) => version);
  }

  /** Returns the reserved directory that contains the destination. */
  reservedFor(resource: Resource): ReservedDirectory | undefined {
    return this.#reserved.find(({ directory }) => isWithin(directory, this.#destOf(resource)));
  }

  /** Returns why a resource is refused its destination, or undefined if it gets it. */
  refusal(resource: Resource, version: ConfdFile): string | undefined {
    const inside = this.reservedFor(resource);
    if (inside !== undefined)
      return `dest ${resource.dest} lies inside ${inside.name} ${inside.directory}: choose another place`;
    const dest = this.#destOf(resource);
    const claims = this.#claims.get(dest) ?? [];
    if (claims.length < 2) return undefined;
    const owner = this.#owners.get(dest);
    const holder = claims.find((other) => other.version.file === owner);
    if (holder !== undefined && owner !== version.file) {
      const { file, line } = holder.resource.position;
      return `dest ${resource.dest} belongs to ${file}:${line}: choose another one, or remove one of the two`;
    }
    const rivals = claims.filter(
      (other) =>
        other.resource !== resource &&
        (other.version === version || (holder === undefined && other.version.file !== version.file)),
    );
    if (rivals.length === 0) return undefined;
    const named = rivals
      .slice(0, MAX_NAMED)
      .map(({ resource: { position } }) => `${position.file}:${position.line}`);
    if (rivals.length > MAX_NAMED) named.push(`${rivals.length - MAX_NAMED} more`);
    return `dest ${resource.dest} is claimed by ${named.join(', ')} too: neither is rendered until one is changed`;
  }

  #destOf({ dest }: Resource): string {
    return this.#real.get(dest) ?? dest;
  }
}

/** The limit for links in Linux. */
const MAX_LINKS = 40;

/**
 * Resolves the symbolic links in a path, including links to files that don't exist yet. Missing components are kept as
 * written.
 */
async function realPath(path: string, links = 0): Promise<string> {
  const missing: string[] = [];
  for (let existing = path; ; existing = dirname(existing)) {
    try {
      return join(await realpath(existing), ...missing);
    } catch {
      const target = links < MAX_LINKS ? await readlink(existing).catch(() => undefined) : undefined;
      if (target !== undefined) {
        const directory = await realPath(dirname(existing), links + 1);
        return realPath(join(resolve(directory, target), ...missing), links + 1);
      }
      if (dirname(existing) === existing) return path;
      missing.unshift(basename(existing));
    }
  }
}

/** Applies {@link realPath} to many paths, resolving each directory once. */
async function realPaths(paths: Iterable<string>): Promise<ReadonlyMap<string, string>> {
  const directories = new Map<string, Promise<string>>();
  const real = async (path: string): Promise<string> => {
    const isLink = (await readlink(path).catch(() => undefined)) !== undefined;
    const directory = dirname(path);
    if (isLink || directory === path) return realPath(path);
    const known = directories.get(directory) ?? realPath(directory);
    directories.set(directory, known);
    return join(await known, basename(path));
  };
  return new Map(
    await Promise.all([...new Set(paths)].map(async (path) => [path, await real(path)] as const)),
  );
}
