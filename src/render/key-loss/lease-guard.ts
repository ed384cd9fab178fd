import {
  type ChangeBatch,
  cleanKey,
  inSubtrees,
  isHiddenKey,
  type KeyUpdate,
  keyOfChange,
  type Pair,
  type PairLease,
  type Snapshot,
} from '../../backends/index.ts';
import { attempt, compileGlob, groupBy } from '../../lib/index.ts';

/** All leased keys of a directory have expired within one TTL. The files in `dests` still see `pairs`. */
export interface Outage {
  /** The store in which they expired. */
  readonly origin: string;
  /** Without a trailing slash; '' is the root. */
  readonly directory: string;
  readonly pairs: readonly Pair[];
  readonly dests: ReadonlySet<string>;
}

/** A file and what its last render looked up. */
export interface KeyReader {
  readonly dest: string;
  readonly prefix: string;
  /** The file keeps expired keys only at or below these directories. */
  readonly keepExpired: readonly string[];
  readonly dependencies: {
    readonly directories: ReadonlySet<string>;
    readonly patterns: Iterable<string>;
    isAffectedBy(key: string): boolean;
  };
}

/** Returns the files among `dests`, or all, whose lookups are known. */
export type KeyReaders = (dests?: Iterable<string>) => Iterable<KeyReader>;

interface LeasedPair extends Pair {
  readonly lease: PairLease;
}

/** `unknown`: the source doesn't say, and it looks like the end of a lease. */
type Cause = 'expired' | 'deleted' | 'unknown';

interface Loss {
  readonly pair: LeasedPair;
  readonly cause: Cause;
  /** Unix milliseconds. */
  readonly atMs: number;
}

/** A directory that has leased keys, at any depth. */
interface LeasedDirectory {
  leasedKeys: number;
  /** Keys that may have expired recently, oldest first. */
  readonly losses: Map<string, Loss>;
}

/** For sources that don't report TTLs. Longer than most, since it is safer to keep a key than to lose all. */
const ASSUMED_TTL_MS = 60_000;
/** Limits for the keys of an outage, for outages, and for the depth of guarded directories. The oldest are dropped. */
const MAX_KEYS = 1_000;
const MAX_OUTAGES = 1_000;
const MAX_DEPTH = 32;

/**
 * Detects servers that were cut off from the store. Their leases expire one after another although they are well, and
 * a file that lists them would end up without any. It is far less likely that all of them have died at once, and then
 * nothing is gained by removing them.
 *
 * Follows the same snapshots and changes as the mirror. It has no I/O and no clock.
 */
export class LeaseGuard {
  readonly #readers: KeyReaders;
  readonly #leased = new Map<string, LeasedPair>();
  readonly #directories = new Map<string, LeasedDirectory>();
  #origin = '';
  #outages: readonly Outage[];

  /** `outages`: those of an earlier process. */
  constructor(readers: KeyReaders, outages: readonly Outage[] = []) {
    this.#readers = readers;
    this.#outages = outages;
  }

  /** Never modified: it is another array after each change, and the same one otherwise. */
  get outages(): readonly Outage[] {
    return this.#outages;
  }

  /** Starts over. A snapshot doesn't show when or why keys have vanished, so it can only end outages. */
  load({ origin, pairs }: Snapshot): void {
    this.#origin = origin;
    this.#leased.clear();
    this.#directories.clear();
    this.#revise((outage) => (outage.origin === origin ? outage : undefined));
    for (const pair of pairs) if (pair.lease !== undefined || this.#outages.length > 0) this.#put(pair);
  }

  /** `nowMs`, in Unix milliseconds, is the time of revisions for which the source reports none. */
  apply({ changes, origins }: ChangeBatch, nowMs: number): void {
    const byRevision = groupBy(
      changes,
      (change) => (change.type === 'put' ? change.pair : change).modRevision,
    );
    for (const [revision, own] of byRevision) {
      const origin = origins?.get(revision);
      const isInternal = origin?.changedBy?.isInternal;
      // A member deletes keys by itself only when their lease expires.
      const cause = isInternal === undefined ? this.#guessCause(own) : isInternal ? 'expired' : 'deleted';
      const atMs = origin?.changedAt || nowMs;
      const emptied = new Set<string>();
      for (const change of own) {
        const paths = change.type === 'put' ? this.#put(change.pair) : this.#delete(change.key, cause, atMs);
        for (const path of paths) emptied.add(path);
      }
      for (const path of emptied) {
        const directory = this.#directories.get(path);
        if (directory === undefined || directory.leasedKeys > 0) continue;
        this.#directories.delete(path);
        if (cause !== 'deleted') this.#begin(path, [...directory.losses.values()], atMs);
      }
    }
  }

  /** Lets files see the keys of directories as they are. */
  release(isReleased: (dest: string, directory: string) => boolean): void {
    this.#revise((outage) => without(outage, (dest) => isReleased(dest, outage.directory)));
  }

  /**
   * Ends outages for those of these files that read a leased key which is there again. Must be called after a render,
   * since a file's lookups may have been unknown, or other ones, when the key arrived.
   */
  recheck(rendered: readonly string[]): void {
    this.#revise((outage) => {
      const dests = rendered.filter((dest) => outage.dests.has(dest));
      if (dests.length === 0 || !this.#directories.has(outage.directory)) return outage;
      const names = [...this.#leased.keys()].filter((name) => name.startsWith(`${outage.directory}/`));
      return this.#withoutReaders(outage, dests, names);
    });
  }

  /** The end of a lease is a revision of its own, which does nothing but delete the keys of that lease. */
  #guessCause(changes: readonly KeyUpdate[]): Cause {
    if (changes.some(({ type }) => type === 'put')) return 'deleted';
    const leases = new Set(
      changes.map((change) => this.#leased.get(cleanKey(keyOfChange(change)))?.lease.id),
    );
    return leases.size === 1 ? 'unknown' : 'deleted';
  }

  /** Returns the directories that have no leased key any more. */
  #put({ key, value, modRevision, lease }: Pair): readonly string[] {
    const name = cleanKey(key);
    if (isHiddenKey(name)) return [];
    this.#revise((outage) => {
      if (!name.startsWith(`${outage.directory}/`)) return outage;
      const pairs = outage.pairs.filter((pair) => pair.key !== name);
      const hasReturned = pairs.length < outage.pairs.length;
      if (!hasReturned && lease === undefined) return outage;
      // The expired value must not hide the new one, even from files that don't read it yet.
      return this.#withoutReaders(hasReturned ? { ...outage, pairs } : outage, outage.dests, [name]);
    });
    if (lease === undefined) return this.#delete(name, 'deleted', 0);
    const isNew = !this.#leased.has(name);
    this.#leased.set(name, { key: name, value, modRevision, lease });
    for (const path of isNew ? directoriesOf(name) : []) {
      const directory = this.#directories.get(path) ?? { leasedKeys: 0, losses: new Map<string, Loss>() };
      this.#directories.set(path, directory);
      directory.leasedKeys++;
      directory.losses.delete(name);
    }
    return [];
  }

  /** Returns the directories that have no leased key any more. */
  #delete(key: string, cause: Cause, atMs: number): readonly string[] {
    const pair = this.#leased.get(cleanKey(key));
    if (pair === undefined) return [];
    this.#leased.delete(pair.key);
    const emptied: string[] = [];
    for (const path of directoriesOf(pair.key)) {
      const directory = this.#directories.get(path);
      if (directory === undefined) continue;
      if (cause !== 'deleted') record(directory.losses, { pair, cause, atMs });
      if (--directory.leasedKeys === 0) emptied.push(path);
    }
    return emptied;
  }

  #begin(directory: string, losses: readonly Loss[], atMs: number): void {
    const recent = losses.filter((loss) => isWithinTtl(loss, atMs));
    const lost = recent.map(({ pair }) => pair);
    if (countEntries(directory, lost) < 2) return;
    const dests = new Set<string>();
    for (const reader of this.#readers()) if (needsGuard(reader, directory, lost)) dests.add(reader.dest);
    if (dests.size === 0) return;
    // Keys that have left the file come back only if nobody can have deleted them on purpose.
    const lastLease = lost.at(-1)?.lease.id;
    const pairs = recent
      .filter(({ cause, pair }) => cause === 'expired' || pair.lease.id === lastLease)
      .map(({ pair: { key, value, modRevision } }) => ({ key, value, modRevision }));
    this.#outages = [...this.#outages, { origin: this.#origin, directory, pairs, dests }].slice(-MAX_OUTAGES);
  }

  /** Ends an outage for those of `dests` that read one of the keys. */
  #withoutReaders(outage: Outage, dests: Iterable<string>, names: readonly string[]): Outage {
    const affected = new Set<string>();
    for (const { dest, dependencies } of this.#readers(dests))
      if (names.some((name) => dependencies.isAffectedBy(name))) affected.add(dest);
    return without(outage, (dest) => affected.has(dest));
  }

  /** Replaces each outage, and drops those that have no file or no key left. */
  #revise(revise: (outage: Outage) => Outage | undefined): void {
    const revised = this.#outages.map(revise);
    if (revised.every((outage, at) => outage === this.#outages[at])) return;
    this.#outages = revised
      .filter((outage) => outage !== undefined)
      .filter(({ dests, pairs }) => dests.size > 0 && pairs.length > 0);
  }
}

/** Returns the same outage if none of its files is released. */
function without(outage: Outage, isReleased: (dest: string) => boolean): Outage {
  const dests = [...outage.dests].filter((dest) => !isReleased(dest));
  return dests.length === outage.dests.size ? outage : { ...outage, dests: new Set(dests) };
}

/** Whether a template lists a directory of its `keep_expired`, and has lost two or more of its entries. */
function needsGuard(reader: KeyReader, directory: string, lost: readonly LeasedPair[]): boolean {
  const isGuarded = (path: string): boolean => inSubtrees(reader.keepExpired, path) && lists(reader, path);
  if (!isGuarded(directory)) return false;
  const read = lost.filter(({ key }) => reader.dependencies.isAffectedBy(key));
  if (countEntries(directory, read) < 2) return false;
  // The keys of one lease in an entry of an outer list, such as a host and a port, describe a single server.
  const isEntry = directory !== '' && directoriesOf(directory).some(isGuarded);
  return !isEntry || new Set(read.map(({ lease }) => lease.id)).size > 1;
}

/** Whether a template reads the names in a directory: with `ls`, with `lsdir`, or with a wildcard at that level. */
function lists({ prefix, dependencies }: KeyReader, directory: string): boolean {
  if (dependencies.directories.has(directory)) return true;
  if (!`${directory}/`.startsWith(`${prefix}/`)) return false;
  const names = directory.slice(prefix.length).split('/');
  return [...dependencies.patterns].some((pattern) => {
    const levels = pattern.split('/');
    return (
      /[*?[]/.test(levels[names.length] ?? '') && names.every((name, at) => matches(levels[at] ?? '', name))
    );
  });
}

function matches(level: string, name: string): boolean {
  // If the pattern has a slash inside a character class, this level isn't a pattern of its own.
  return attempt(() => compileGlob(level))?.matches(name) ?? false;
}

/** The number of names directly in a directory that the pairs belong to. */
function countEntries(directory: string, pairs: readonly Pair[]): number {
  return new Set(pairs.map(({ key }) => key.slice(directory.length + 1).split('/', 1)[0])).size;
}

function record(losses: Map<string, Loss>, loss: Loss): void {
  losses.set(loss.pair.key, loss);
  for (const [name, oldest] of losses) {
    if (losses.size <= MAX_KEYS && isWithinTtl(oldest, loss.atMs)) break;
    losses.delete(name);
  }
}

function isWithinTtl({ pair, atMs }: Loss, nowMs: number): boolean {
  return nowMs - atMs <= (pair.lease.ttlMs ?? ASSUMED_TTL_MS);
}

/** The directories above a key, beginning with the root. */
function directoriesOf(name: string): readonly string[] {
  const paths: string[] = [];
  for (let end = 0; end >= 0 && paths.length < MAX_DEPTH; end = name.indexOf('/', end + 1))
    paths.push(name.slice(0, end));
  return paths;
}
