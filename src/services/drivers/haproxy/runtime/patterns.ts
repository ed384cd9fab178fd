// Maps and ACL files, which HAProxy calls patterns. One entry can be changed by itself. Otherwise they are replaced as a
// whole, so that requests see all changes at the same instant.
import { isUtf8 } from 'node:buffer';
import { isIP } from 'node:net';
import { runInSlices, SliceBudget, type Sliced } from '../../../../lib/index.ts';
import type { Clock } from '../../../../lib/io/index.ts';
import { batches, type CommandSocket, MAX_REQUEST_BYTES } from './command-socket.ts';

/** A reload reads a larger file faster, and the listing of one may exceed the limit of a response. */
const MAX_FILE_BYTES = 4 << 20;
/** Escapes can double the length. */
const MAX_LINE_BYTES = MAX_REQUEST_BYTES / 4;
/** Sending this many entries with a command each takes up to 3 s, and an update may take 5 s. */
const MAX_SINGLE_COMMANDS = 10_000;
const LINES_PER_SLICE = 1_000;
const NEWLINE = 0x0a;

export type PatternKind = 'map' | 'acl';

/**
 * Returns the entries that HAProxy reads from a file, as it lists them. Throws if the runtime API can't express them.
 */
export function* parsePatterns(kind: PatternKind, file: Buffer): Sliced<readonly string[]> {
  if (file.length > MAX_FILE_BYTES) throw new Error(`it is larger than ${MAX_FILE_BYTES >> 20} MiB`);
  if (!isUtf8(file) || file.includes(0)) throw new Error("it isn't text in UTF-8");
  const entries: string[] = [];
  const budget = new SliceBudget(LINES_PER_SLICE);
  for (let start = 0, number = 1; start < file.length; number++) {
    const newline = file.indexOf(NEWLINE, start);
    const end = newline < 0 ? file.length : newline;
    if (end - start > MAX_LINE_BYTES) throw new Error(`line ${number} is too long for HAProxy's socket`);
    const entry = parseLine(kind, file.toString('utf8', start, end));
    if (entry !== undefined) entries.push(entry);
    if (budget.consume(1, end - start)) yield;
    start = end + 1;
  }
  return entries;
}

function parseLine(kind: PatternKind, line: string): string | undefined {
  // An indented `#` is an entry.
  if (line.startsWith('#')) return undefined;
  const [, key = '', blanks = '', value = ''] = /^[ \t]*([^ \t\r]*)([ \t]*)([^\r]*)/.exec(line) ?? [];
  if (key === '') return undefined;
  if (kind === 'acl') return `${key}${blanks}${value}`;
  let length = value.length;
  while (value[length - 1] === ' ' || value[length - 1] === '\t') length--;
  // Without the space, a key that has no value would take the next line of a payload.
  return `${key} ${value.slice(0, length)}`;
}

/** The only entry in which two versions of a file differ. No other entry has its key. */
export interface PatternEdit {
  readonly verb: 'set' | 'add' | 'del';
  /** The key, followed by the value if a map gets one. */
  readonly words: readonly string[];
  /** Whether nothing follows it in the file. */
  readonly isLast: boolean;
}

/** Parses only the lines that differ. Returns undefined unless one command can have the effect of the change. */
export function* findEdit(kind: PatternKind, before: Buffer, after: Buffer): Sliced<PatternEdit | undefined> {
  const { start, suffix } = commonLines(before, after);
  const oldPart = before.subarray(start, before.length - suffix);
  const newPart = after.subarray(start, after.length - suffix);
  if (Math.max(oldPart.length, newPart.length) > MAX_LINE_BYTES || before.includes(0)) return undefined;
  const split = (entry: string): readonly string[] =>
    kind === 'acl' ? [entry] : [entry.slice(0, entry.indexOf(' ')), entry.slice(entry.indexOf(' ') + 1)];
  const [old, ...otherOld] = (yield* parsePatterns(kind, oldPart)).map(split);
  const [added, ...otherAdded] = (yield* parsePatterns(kind, newPart)).map(split);
  const [key] = added ?? old ?? [];
  // In a command, `#` begins the ID of an entry, and no word can be empty.
  if (key === undefined || key.startsWith('#') || added?.includes('')) return undefined;
  if (otherOld.length + otherAdded.length > 0 || (old !== undefined && old[0] !== key)) return undefined;

  // `set` and `del` affect all entries with a key.
  const budget = new SliceBudget(LINES_PER_SLICE);
  for (const rest of [after.subarray(0, start), after.subarray(after.length - suffix)]) {
    for (let at = rest.indexOf(key); at >= 0;) {
      const newline = rest.indexOf(NEWLINE, at);
      const end = newline < 0 ? rest.length : newline;
      const entry = parseLine(kind, rest.toString('utf8', rest.lastIndexOf(NEWLINE, at) + 1, end));
      if (entry !== undefined && split(entry)[0] === key) return undefined;
      if (budget.consume(1, end - at)) yield;
      at = rest.indexOf(key, end);
    }
  }
  const isLast = suffix === 0;
  if (added === undefined) return { verb: 'del', words: [key], isLast };
  if (old === undefined) return { verb: 'add', words: added, isLast };
  return kind === 'map' ? { verb: 'set', words: added, isLast } : undefined;
}

/** The lengths in bytes of the whole lines that two files have in common at their start and at their end. */
function commonLines(a: Buffer, b: Buffer): { readonly start: number; readonly suffix: number } {
  const longest = (limit: number, isCommon: (length: number) => boolean): number => {
    let [low, high] = [0, limit];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (isCommon(middle)) low = middle;
      else high = middle - 1;
    }
    return low;
  };
  const shorter = Math.min(a.length, b.length);
  const prefix = longest(shorter, (length) => a.compare(b, 0, length, 0, length) === 0);
  const start = a.subarray(0, prefix).lastIndexOf(NEWLINE) + 1;
  const suffix = longest(shorter - start, (length) => a.subarray(-length).equals(b.subarray(-length)));
  const beginsLine = (file: Buffer): boolean => (file[file.length - suffix - 1] ?? NEWLINE) === NEWLINE;
  if (beginsLine(a) && beginsLine(b)) return { start, suffix };
  const newline = a.indexOf(NEWLINE, a.length - suffix);
  return { start, suffix: newline < 0 ? 0 : a.length - newline - 1 };
}

/** Changes one entry. Resolves with false if the file has to be replaced instead. */
export async function editPatterns(
  { kind, name }: Pick<Patterns, 'kind' | 'name'>,
  { verb, words, isLast }: PatternEdit,
  deps: PatternDeps,
): Promise<boolean> {
  const [key = '', value] = words;
  const lookUp: LookUp = async (text) =>
    (await deps.socket.send([['get', 'map', name, text]], deps.signal)).trim().split('\n');
  if (verb === 'add' && kind === 'map' && !(await mayAppend(key, isLast, lookUp))) return false;
  await sendSilent([[verb, kind, name, ...words]], deps);
  // `set` keeps the previous value without a word if the new one isn't valid, such as an IP address (HAProxy 2.6.12).
  return (
    verb !== 'set' ||
    (await lookUp(key)).every((lookup) => lookup.includes(` key="${key}", value="${value}"`))
  );
}

/** Resolves with what a map returns for a text: one line for each way in which the configuration matches the map. */
type LookUp = (text: string) => Promise<readonly string[]>;

/**
 * Whether a new key has the same effect at the end of a map, where `add` puts it, as at its place in the file. In
 * general, the first entry that matches wins. But only one string can match exactly, and among networks the longest
 * prefix wins, so that their order matters only if the map has the same network in another spelling.
 */
async function mayAppend(key: string, isLast: boolean, lookUp: LookUp): Promise<boolean> {
  const isMiss = (lookup: string): boolean => lookup.endsWith(', found=no');
  const isByAddress = (lookup: string): boolean => lookup.startsWith('type=ip, ');
  const undecided = (await lookUp(key)).filter(
    (lookup) => !(isMiss(lookup) && (isLast || lookup.startsWith('type=str, '))),
  );
  if (undecided.length === 0) return true;
  const [, address = '', prefix] = /^([^/]+)(?:\/(\d+))?$/.exec(key) ?? [];
  if (isIP(address) === 0 || !undecided.every(isByAddress)) return false;
  const bits = Number(prefix ?? (isIP(address) === 4 ? 32 : 128));
  // If the map had the same network, HAProxy would prefer that to any wider one.
  const findsWider = (lookup: string): boolean =>
    Number(/^[^"]* key="[^"]+\/(\d+)"/.exec(lookup)?.[1] ?? bits) < bits;
  const lookups = (await lookUp(address)).filter(isByAddress);
  return lookups.length > 0 && lookups.every((lookup) => isMiss(lookup) || findsWider(lookup));
}

/** What a map or an ACL file is to contain. */
export interface Patterns {
  readonly kind: PatternKind;
  /** One of HAProxy's names for the file. */
  readonly name: string;
  readonly entries: readonly string[];
  /** Any entry that is valid in this file, even if `entries` is empty. */
  readonly sample: string;
}

interface PatternDeps {
  readonly socket: CommandSocket;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * Stands for the words that `add acl` demands and ignores if it has a payload: a pattern in the command, and a value in
 * each line. HAProxy doesn't document this (seen in 2.6 to 3.4), so only the comparison before the commit makes it safe.
 */
const IGNORED = '-';

/** Consecutive entries. Without a payload, each needs a command of its own. */
interface Part {
  readonly entries: readonly string[];
  readonly payload: readonly string[] | undefined;
}

function* divide(kind: PatternKind, all: readonly string[]): Generator<Part> {
  const suffix = kind === 'map' ? '' : ` ${IGNORED}`;
  for (const entries of batches(all, (entry) => Buffer.byteLength(entry) + suffix.length + 1)) {
    // In a payload, a pattern would end at its first blank.
    const hasBlanks = kind === 'acl' && entries.some((entry) => /[ \t]/.test(entry));
    yield { entries, payload: hasBlanks ? undefined : entries.map((entry) => `${entry}${suffix}`) };
  }
}

/** Throws if `replacePatterns` would need so many commands that it might not finish in time. */
export function* assertReplaceable(copies: readonly Patterns[]): Sliced<void> {
  const budget = new SliceBudget(LINES_PER_SLICE);
  let commands = 0;
  for (const copy of copies.filter(({ kind }) => kind === 'acl')) {
    for (const { entries, payload } of divide(copy.kind, copy.entries)) {
      if (payload === undefined) commands += entries.length;
      if (commands > MAX_SINGLE_COMMANDS)
        throw new Error(
          `because of patterns with blanks, more than ${MAX_SINGLE_COMMANDS} lines would have to be sent one by one`,
        );
      if (budget.consume(entries.length)) yield;
    }
  }
}

/**
 * Replaces the entries that HAProxy has for a file, under each of its names. Requests see the old entries until all
 * copies have been filled and compared.
 */
export async function replacePatterns(copies: readonly Patterns[], deps: PatternDeps): Promise<void> {
  const uncommitted: PreparedVersion[] = [];
  try {
    for (const patterns of copies) {
      const version = await PreparedVersion.prepare(patterns, deps);
      uncommitted.push(version);
      await version.add(patterns.entries);
      // A commit would succeed with whatever has arrived.
      await version.assertComplete();
    }
  } catch (error) {
    await Promise.allSettled(uncommitted.map((version) => version.clear()));
    throw error;
  }
  const commits = uncommitted.map((version) => version.command('commit'));
  await sendSilent(commits, deps);
  for (const version of uncommitted) await version.assertCurrent();
  // A commit doesn't always empty the cache of lookups. Deleting an entry does, even from an unused version.
  for (const patterns of copies) {
    const unused = await PreparedVersion.prepare(patterns, deps);
    await unused.add([patterns.sample]);
    await unused.clear();
  }
}

/** A version of a file in HAProxy's memory, which has no effect until it is committed. */
class PreparedVersion {
  readonly #patterns: Patterns;
  readonly #number: string;
  readonly #deps: PatternDeps;

  private constructor(patterns: Patterns, number: string, deps: PatternDeps) {
    this.#patterns = patterns;
    this.#number = number;
    this.#deps = deps;
  }

  static async prepare(patterns: Patterns, deps: PatternDeps): Promise<PreparedVersion> {
    const { kind, name } = patterns;
    const response = await deps.socket.send([['prepare', kind, name]], deps.signal);
    const [, number] = /^New version created: (\d+)$/m.exec(response) ?? [];
    if (number === undefined) throw new Error(`prepare ${kind}: ${firstLine(response)}`);
    return new PreparedVersion(patterns, number, deps);
  }

  command(verb: 'add' | 'show' | 'commit' | 'clear'): readonly string[] {
    return [verb, this.#patterns.kind, `@${this.#number}`, this.#patterns.name];
  }

  async add(entries: readonly string[]): Promise<void> {
    const add = this.command('add');
    const overhead = Buffer.byteLength(`${add.join(' ')} ; `);
    for (const part of divide(this.#patterns.kind, entries)) {
      if (part.payload !== undefined) {
        await sendSilent([this.#patterns.kind === 'map' ? add : [...add, IGNORED]], this.#deps, part.payload);
        continue;
      }
      for (const batch of batches(part.entries, (entry) => overhead + 2 * Buffer.byteLength(entry)))
        await sendSilent(
          batch.map((entry) => [...add, entry]),
          this.#deps,
        );
    }
  }

  async assertComplete(): Promise<void> {
    const { socket, clock, signal } = this.#deps;
    const listing = await socket.send([this.command('show')], signal);
    const at = await runInSlices(findDifference(listing, this.#patterns.entries), clock);
    if (at !== undefined) throw new Error(`what HAProxy has received differs from entry ${at + 1} on`);
  }

  /** Fails if, for example, HAProxy has been reloaded meanwhile. */
  async assertCurrent(): Promise<void> {
    const { kind, name } = this.#patterns;
    const lines = (await this.#deps.socket.send([['show', kind]], this.#deps.signal)).split('\n');
    const line = lines.find((text) => text.includes(` (${name}) `));
    if (!line?.includes(` curr_ver=${this.#number} `)) throw new Error("HAProxy doesn't use the new entries");
  }

  clear(): Promise<void> {
    return sendSilent([this.command('clear')], this.#deps);
  }
}

/** Returns the index of the first entry that differs from the listing, whose lines begin with a memory address. */
function* findDifference(listing: string, entries: readonly string[]): Sliced<number | undefined> {
  const budget = new SliceBudget(LINES_PER_SLICE);
  let start = 0;
  for (const [at, entry] of entries.entries()) {
    const end = listing.indexOf('\n', start);
    if (end < 0 || listing.slice(listing.indexOf(' ', start) + 1, end) !== entry) return at;
    start = end + 1;
    if (budget.consume(1)) yield;
  }
  return listing.slice(start) === '\n' ? undefined : entries.length;
}

/** Sends commands that respond with an empty line on success. No response at all means that they were dropped. */
async function sendSilent(
  commands: readonly (readonly string[])[],
  { socket, signal }: PatternDeps,
  payload?: readonly string[],
): Promise<void> {
  const response = await socket.send(commands, signal, payload);
  if (!/^\n+$/.test(response))
    throw new Error(`${commands[0]?.slice(0, 2).join(' ')}: ${firstLine(response)}`);
}

function firstLine(response: string): string {
  return response.trim().split('\n', 1)[0] || 'no response';
}
