import { hash } from 'node:crypto';
import { basename, dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { compileGlob, runInSlices, SliceBudget } from '../../../lib/index.ts';
import type { FileStatus, OperatingSystem } from '../../os/operating-system.ts';
import { type ParsedFile, parseFile, type Selection } from './syntax.ts';

/** A `geo` block with the networks of all countries has about a million lines. */
const MAX_FILE_BYTES = 32 << 20;
/** The limits of one snapshot. A step is a directive, a file or a name in a directory. */
const MAX_TOTAL_BYTES = 256 << 20;
const MAX_STEPS = 2_000_000;
const STEPS_PER_SLICE = 250;
const MAX_LINKS = 40;
/** A file that is younger may be written again without getting another time. */
const TIMESTAMP_RESOLUTION_MS = 100;
const RECENT_TEXTS = 4;
const WILDCARD = /[*?[]/;

export type FileDeps = Pick<OperatingSystem, 'files' | 'clock'>;

type ReadFile = ParsedFile & { readonly sha256: string };

/** The parsed files of one service, kept from one change to the next. */
export class FileCache {
  readonly #os: FileDeps;
  readonly #byPath = new Map<string, { readonly version: string; readonly file: ReadFile }>();
  /** A new content is seen before its swap, on disk, and as the old content of the next change. */
  #recent: readonly { readonly text: string; readonly file: ParsedFile }[] = [];
  readonly #kept: Selection | undefined;

  constructor(os: FileDeps, kept?: Selection) {
    this.#os = os;
    this.#kept = kept;
  }

  async parse(text: string): Promise<ParsedFile> {
    const entry = this.#recent.find((known) => known.text === text) ?? {
      text,
      file: await runInSlices(parseFile(text, this.#kept), this.#os.clock),
    };
    this.#recent = [entry, ...this.#recent.filter((other) => other !== entry)].slice(0, RECENT_TEXTS);
    return entry.file;
  }

  async read(path: string, { version, changedMs }: FileStatus): Promise<ReadFile> {
    const known = this.#byPath.get(path);
    if (known?.version === version) return known.file;
    const isSettled = this.#os.clock.wallMs() - changedMs > TIMESTAMP_RESOLUTION_MS;
    const text = (await this.#os.files.read(path, MAX_FILE_BYTES))?.text ?? '';
    const file = { ...(await this.parse(text)), sha256: hash('sha256', text) };
    if (isSettled) this.#byPath.set(path, { version, file });
    return file;
  }

  keepOnly(paths: Pick<ReadonlySet<string>, 'has'>): void {
    for (const path of this.#byPath.keys()) if (!paths.has(path)) this.#byPath.delete(path);
  }
}

/**
 * The disk as one change sees it: each path is examined once, and the destinations of the change are recognized by
 * whatever path leads to them, even if they don't exist yet. Methods reject for what can't be read, and beyond the limits.
 */
export class Snapshot {
  readonly #os: FileDeps;
  readonly #cache: FileCache;
  readonly #signal: AbortSignal | undefined;
  readonly #budget = new SliceBudget(STEPS_PER_SLICE);
  readonly #statuses = new Map<string, FileStatus | undefined>();
  readonly #listings = new Map<string, readonly string[]>();
  readonly #beganAtMs: number;
  readonly #matches = new Map<string, readonly string[]>();
  readonly #parsed = new Map<string, ReadFile>();
  /** By location: see `locate`. */
  readonly #dests = new Map<string, string>();
  readonly #destIds = new Set<string>();
  /** By the location of a directory, the entries that the change creates in it. */
  readonly #newNames = new Map<string, Set<string>>();
  #steps = 0;
  #bytes = 0;

  constructor(os: FileDeps, cache: FileCache, signal?: AbortSignal) {
    this.#os = os;
    this.#cache = cache;
    this.#signal = signal;
    this.#beganAtMs = os.clock.wallMs();
  }

  get isExhausted(): boolean {
    return this.#steps > MAX_STEPS || this.#bytes > MAX_TOTAL_BYTES || this.#signal?.aborted === true;
  }

  /** Counts work, and lets other tasks run after each slice of it. */
  step(count = 1): Promise<void> | undefined {
    this.#steps += count;
    if (this.isExhausted) throw new Error('the configuration is too large');
    return this.#budget.consume(count) ? this.#os.clock.yield() : undefined;
  }

  async addDestination(dest: string): Promise<void> {
    const location = await this.locate(dest);
    this.#dests.set(location, dest);
    const status = await this.#status(dest);
    if (status !== undefined) this.#destIds.add(status.id);
    else
      for (let path = location; path.includes('/'); path = dirname(path))
        this.#newNames.getOrInsertComputed(dirname(path), () => new Set()).add(basename(path));
  }

  /** The destination to which a path leads, if any. */
  async destinationAt(path: string): Promise<string | undefined> {
    if (this.#dests.size === 0) return undefined;
    const status = await this.#status(path);
    if (status !== undefined && !this.#destIds.has(status.id)) return undefined;
    return this.#dests.get(await this.locate(path));
  }

  /** Resolves with undefined if there is no such file. */
  async read(path: string): Promise<ParsedFile | undefined> {
    const status = await this.#status(path);
    if (status === undefined) return undefined;
    let file = this.#parsed.get(path);
    if (file === undefined) {
      this.#count(status.size);
      file = await this.#cache.read(path, status);
      this.#parsed.set(path, file);
    }
    return file;
  }

  async parse(content: Buffer): Promise<ParsedFile> {
    this.#count(content.length);
    return this.#cache.parse(content.toString());
  }

  /** The SHA-256 of those of the paths that were read from the disk. */
  digestsOf(paths: ReadonlySet<string>): ReadonlyMap<string, string> {
    return new Map(
      [...this.#parsed].flatMap(([path, { sha256 }]) => (paths.has(path) ? [[path, sha256]] : [])),
    );
  }

  /** Whether the disk is still as it was seen. `digests` are those of files that the caller has just looked at. */
  async isCurrent(digests: ReadonlyMap<string, string | undefined>): Promise<boolean> {
    const { files, clock } = this.#os;
    for (const [directory, names] of this.#listings)
      if (!isDeepStrictEqual(await files.list(directory), names)) return false;
    const budget = new SliceBudget(STEPS_PER_SLICE);
    for (const [path, seen] of this.#statuses) {
      if (seen !== undefined && this.#beganAtMs - seen.changedMs <= TIMESTAMP_RESOLUTION_MS) return false;
      const digest = digests.get(path);
      if (digest !== undefined && digest === this.#parsed.get(path)?.sha256) continue;
      if (budget.consume(1)) await clock.yield();
      if ((await files.status(path))?.version !== seen?.version) return false;
    }
    return true;
  }

  /** Frees the cached files that this snapshot hasn't read. */
  trimCache(): void {
    this.#cache.keepOnly(this.#parsed);
  }

  /** Like glob(3), but some of the paths may not exist. */
  async expand(pattern: string): Promise<readonly string[]> {
    const known = this.#matches.get(pattern);
    if (known !== undefined) return known;
    let paths = [''];
    for (const segment of pattern.split('/').filter(Boolean)) {
      const found: string[][] = [];
      for (const path of paths)
        found.push((await this.#namesIn(path || '/', segment)).map((name) => `${path}/${name}`));
      paths = found.flat();
    }
    this.#matches.set(pattern, paths.sort());
    return paths;
  }

  async #namesIn(directory: string, segment: string): Promise<readonly string[]> {
    if (!WILDCARD.test(segment)) return [segment.replace(/\\(.)/g, '$1')];
    if (/\[[:.=]/.test(segment)) throw new Error("character classes aren't supported");
    const glob = compileGlob(segment.replaceAll('[!', '[^'));
    const created = this.#newNames.size === 0 ? [] : this.#newNames.get(await this.#directoryId(directory));
    const listed = await this.#os.files.list(directory);
    this.#listings.set(directory, listed);
    const names = new Set([...listed, ...(created ?? [])]);
    await this.step(names.size + 1);
    return [...names].filter(
      (name) => glob.matches(name) && (!name.startsWith('.') || glob.literal.startsWith('.')),
    );
  }

  #count(bytes: number): void {
    if (bytes > MAX_FILE_BYTES) throw new Error(`it is larger than ${MAX_FILE_BYTES >> 20} MiB`);
    this.#bytes += bytes;
  }

  async #status(path: string): Promise<FileStatus | undefined> {
    if (!this.#statuses.has(path)) this.#statuses.set(path, await this.#os.files.status(path));
    return this.#statuses.get(path);
  }

  /**
   * Identifies the directory entry that a path leads to, as the ID of its nearest existing directory and the names below
   * that. Unlike the ID of a file, it is the same before and after a swap, and differs between hard links.
   */
  async locate(path: string, links = 0): Promise<string> {
    await this.step();
    const target = await this.#os.files.linkTarget(path);
    if (target === undefined) return `${await this.#directoryId(dirname(path), links)}/${basename(path)}`;
    if (links >= MAX_LINKS) throw new Error('too many links');
    return this.locate(resolveFrom(dirname(path), target), links + 1);
  }

  async #directoryId(path: string, links = 0): Promise<string> {
    const status = await this.#status(path);
    return status?.id ?? (path === dirname(path) ? 'root' : this.locate(path, links));
  }
}

export function hasWildcard(path: string): boolean {
  return WILDCARD.test(path);
}

/** Leaves `..` to the kernel, because the directory may be a link. */
export function resolveFrom(directory: string, path: string): string {
  return path.startsWith('/') ? path : `${directory}/${path}`;
}
