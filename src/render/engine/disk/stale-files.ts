import { join } from 'node:path';
import type { RenderFiles } from './files.js';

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

interface StagedFile {
  readonly path: string;
  /** Undefined for the copy of a previous version. */
  readonly process: number | undefined;
}

type Files = Pick<RenderFiles, 'list' | 'remove' | 'process' | 'isRunning'>;

/**
 * Removes the staged files that interrupted processes have left behind. A directory is listed once, however many
 * destinations it has, so only a new instance finds what is left there later.
 */
export class StaleFiles {
  readonly #files: Files;
  /** The staged files of each directory, by the beginning of their names. */
  readonly #listings = new Map<string, Promise<Map<string, StagedFile[]>>>();

  constructor(files: Files) {
    this.#files = files;
  }

  /**
   * Removes the stale files of a destination that this process isn't working on yet, and returns their paths. Those of
   * running processes stay. So do the `copies` of previous versions, which are returned only once.
   */
  async remove({
    directory,
    beginning,
  }: StagingPlace): Promise<{ readonly removed: readonly string[]; readonly copies: readonly string[] }> {
    const listing = await this.#listingOf(directory);
    const removed: string[] = [];
    const copies: string[] = [];
    for (const { path, process } of listing.get(beginning) ?? []) {
      if (process === undefined) copies.push(path);
      else if (process === this.#files.process || !this.#files.isRunning(process)) removed.push(path);
    }
    listing.delete(beginning);
    for (const path of removed) await this.#files.remove(path);
    return { removed, copies };
  }

  /** Whether `remove` would return a copy. */
  async hasCopy({ directory, beginning }: StagingPlace): Promise<boolean> {
    const staged = (await this.#listingOf(directory)).get(beginning) ?? [];
    return staged.some(({ process }) => process === undefined);
  }

  #listingOf(directory: string): Promise<Map<string, StagedFile[]>> {
    let listing = this.#listings.get(directory);
    if (listing === undefined) {
      if (this.#listings.size >= MAX_DIRECTORIES) this.#listings.clear();
      listing = this.#list(directory);
      this.#listings.set(directory, listing);
      listing.catch(() => this.#listings.delete(directory));
    }
    return listing;
  }

  async #list(directory: string): Promise<Map<string, StagedFile[]>> {
    const listing = new Map<string, StagedFile[]>();
    for (const name of await this.#files.list(directory)) {
      const [, beginning, process] = STAGED_NAME.exec(name) ?? COPY_NAME.exec(name) ?? [];
      if (beginning === undefined) continue;
      const staged = listing.get(beginning) ?? [];
      staged.push({
        path: join(directory, name),
        process: process === undefined ? undefined : Number.parseInt(process, 16),
      });
      listing.set(beginning, staged);
    }
    return listing;
  }
}
