// Maps and ACL files, which HAProxy calls patterns. They are always replaced as a whole: `set` and `del` affect all
// duplicates of a key, and `add` appends, although for most match types the first line wins.
import { isUtf8 } from 'node:buffer';
import { runInSlices, SliceBudget, type Sliced } from '../../../lib/index.js';
import type { Clock } from '../../../lib/io/index.js';
import { batches, type CommandSocket, MAX_REQUEST_BYTES } from './command-socket.js';

/** A reload reads a larger file faster, and the listing of one may exceed the limit of a response. */
const MAX_FILE_BYTES = 4 << 20;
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
    // Escapes can double the length.
    if (end - start > MAX_REQUEST_BYTES / 4)
      throw new Error(`line ${number} is too long for HAProxy's socket`);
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
    if (this.#patterns.kind === 'map') {
      for (const payload of batches(entries, (entry) => Buffer.byteLength(entry) + 1))
        await sendSilent([add], this.#deps, payload);
      return;
    }
    // `add acl` takes no payload.
    const overhead = Buffer.byteLength(`${add.join(' ')} ; `);
    for (const batch of batches(entries, (entry) => overhead + 2 * Buffer.byteLength(entry)))
      await sendSilent(
        batch.map((entry) => [...add, entry]),
        this.#deps,
      );
  }

  async assertComplete(): Promise<void> {
    const { socket, clock, signal } = this.#deps;
    const listing = await socket.send([this.command('show')], signal);
    const at = await runInSlices(findDifference(listing, this.#patterns.entries), () => clock.yield());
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
