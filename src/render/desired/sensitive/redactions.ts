import type { Random } from '../../../lib/io/index.ts';
import { DISCARDED_TEXT, REDACTION_REFERENCE, shellQuote, withoutVolatile } from '../../../lib/text/index.ts';

/**
 * Takes a text that may quote a sensitive file or its values, and returns what may be logged, stored and sent in its
 * place. `summary` says what happened without quoting either, such as `nginx.conf:12`. An empty text stays empty.
 */
export type Redact = (text: string, summary?: string) => string;

/** For a one-shot run or a preview: nothing remains that could be asked afterwards. */
export const discard: Redact = (text, summary) => text && summarized(summary, DISCARDED_TEXT);

export const unredacted: Redact = (text) => text;

const referenceTo = (id: string, dest: string): string =>
  `[redacted ${id}: see confetctl why --reveal ${shellQuote(dest)}]`;
const FORGOTTEN = '[redacted, and no longer in memory: confetctl retry repeats what has failed]';

/** Characters of all texts that are kept, and what is counted for each in addition to its own. */
const MAX_CHARACTERS = 4 * 1024 * 1024;
const OVERHEAD = 256;

interface RedactedText {
  readonly id: string;
  readonly fingerprint: string;
  readonly text: string;
  /** What was returned in place of the text. */
  readonly redacted: string;
}

/**
 * The texts that a daemon has redacted. They stay here, in memory, and only a random reference to each travels on. So no
 * log, status or report has to know what is sensitive. The least recently redacted texts are evicted first.
 */
export class Redactions {
  readonly #random: Random;
  /** In the order of eviction. */
  readonly #byId = new Map<string, RedactedText>();
  readonly #byFingerprint = new Map<string, RedactedText>();
  #characters = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /**
   * See {@link Redact}. A failure that repeats for the same `dest` gets the same reference, so that it isn't reported as
   * a new one. References of different files never tell whether their texts are equal.
   */
  redact(dest: string, text: string, summary?: string): string {
    if (text === '') return '';
    const fingerprint = JSON.stringify([dest, summary, withoutVolatile(text)]);
    const known = this.#byFingerprint.get(fingerprint);
    if (known !== undefined) this.#remove(known);
    const id = known?.id ?? this.#random.uint32().toString(16).padStart(8, '0');
    const entry = { id, fingerprint, text, redacted: summarized(summary, referenceTo(id, dest)) };
    for (const oldest of this.#byId.values()) {
      if (this.#characters + sizeOf(entry) <= MAX_CHARACTERS) break;
      this.#remove(oldest);
    }
    this.#byId.set(id, entry);
    this.#byFingerprint.set(fingerprint, entry);
    this.#characters += sizeOf(entry);
    return entry.redacted;
  }

  /** Returns a copy of plain data in which all redacted texts are restored. Only for a caller who may read any file. */
  reveal<Data>(data: Data): Data {
    if (typeof data === 'string') return this.#restore(data) as Data;
    if (Array.isArray(data)) return data.map((item: unknown) => this.reveal(item)) as Data;
    if (typeof data !== 'object' || data === null) return data;
    return Object.fromEntries(Object.entries(data).map(([name, item]) => [name, this.reveal(item)])) as Data;
  }

  #restore(message: string): string {
    let restored = '';
    let from = 0;
    for (const { 0: reference, 1: id = '', index } of message.matchAll(REDACTION_REFERENCE)) {
      const entry = this.#byId.get(id);
      const part = message.slice(from, index) + reference;
      // The text says all that its summary does.
      const replaced = entry !== undefined && part.endsWith(entry.redacted) ? entry.redacted : reference;
      restored += part.slice(0, -replaced.length) + (entry?.text ?? FORGOTTEN);
      from = index + reference.length;
    }
    return restored + message.slice(from);
  }

  #remove(entry: RedactedText): void {
    this.#byId.delete(entry.id);
    this.#byFingerprint.delete(entry.fingerprint);
    this.#characters -= sizeOf(entry);
  }
}

function sizeOf({ text, fingerprint }: RedactedText): number {
  return text.length + fingerprint.length + OVERHEAD;
}

function summarized(summary: string | undefined, reference: string): string {
  return summary === undefined ? reference : `${summary}: ${reference}`;
}
