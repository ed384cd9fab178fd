import { join } from 'node:path';
import type { RenderFiles } from './files.ts';

/** The name of a staged file: a beginning that identifies its destination, a process ID and a random number. */
const STAGED_NAME = /^(\..+\.)([0-9a-f]{8})[0-9a-f]{8}$/s;
/** The name of a copy of a previous version: see `FileWriter.secure`. */
const COPY_NAME = /^(\..+\.)[0-9a-f]{15}~$/s;
/** Each item of a `for_each` may have a directory of its own, and items come and go. */
const MAX_DIRECTORIES = 1_000;

/** Where the staged files of one destination are, and how their names begin. */
export interface StagingPlace {
  readonly directory: string;
  readonly beginning: string;
}

/** What a directory has of each destination, by the beginning of the names. */
interface Listing {
  readonly staged: Map<string, { readonly path: string; readonly process: number }[]>;
  readonly copies: Map<string, string[]>;
}

type Files = Pick<RenderFiles, 'list' | 'remove' | 'process' | 'isRunning'>;

/**
 * Removes the staged files that interrupted processes have left behind. A directory is listed once, however many
 * destinations it has, so only a new instance finds what is left there later.
 */
export class StaleFiles {
  readonly #files: Files;
  /** By directory. */
  readonly #listings = new Map<string, Promise<Listing>>();

  constructor(files: Files) {
    this.#files = files;
  }

  /**
   * Removes the stale files of a destination that this process isn't working on yet, and returns their paths. Those of
   * running processes stay, and so do the copies of previous versions.
   */
  async remove({ directory, beginning }: StagingPlace): Promise<readonly string[]> {
    const { staged } = await this.#listingOf(directory);
    const stale = (staged.get(beginning) ?? [])
      .filter(({ process }) => process === this.#files.process || !this.#files.isRunning(process))
      .map(({ path }) => path);
    staged.delete(beginning);
    for (const path of stale) await this.#files.remove(path);
    return stale;
  }

  /** Passes each of a destination's copies of previous versions to `take`. Only if that fails does a later call pass it again. */
  async takeCopies(
    { directory, beginning }: StagingPlace,
    take: (path: string) => Promise<void>,
  ): Promise<void> {
    const { copies } = await this.#listingOf(directory);
    const paths = copies.get(beginning) ?? [];
    for (const path of [...paths]) {
      await take(path);
      paths.shift();
    }
    copies.delete(beginning);
  }

  /** Whether `takeCopies` would find one. */
  async hasCopy({ directory, beginning }: StagingPlace): Promise<boolean> {
    return (await this.#listingOf(directory)).copies.has(beginning);
  }

  #listingOf(directory: string): Promise<Listing> {
    return this.#listings.getOrInsertComputed(directory, () => {
      if (this.#listings.size >= MAX_DIRECTORIES) this.#listings.clear();
      const listing = this.#list(directory);
      listing.catch(() => this.#listings.delete(directory));
      return listing;
    });
  }

  async #list(directory: string): Promise<Listing> {
    const { staged, copies }: Listing = { staged: new Map(), copies: new Map() };
    for (const name of await this.#files.list(directory)) {
      const [, beginning, process] = STAGED_NAME.exec(name) ?? COPY_NAME.exec(name) ?? [];
      if (beginning === undefined) continue;
      const path = join(directory, name);
      if (process === undefined) copies.getOrInsert(beginning, []).push(path);
      else staged.getOrInsert(beginning, []).push({ path, process: Number.parseInt(process, 16) });
    }
    return { staged, copies };
  }
}
