/** Headers that belong to HTTP/1.1's connections (RFC 9113, section 8.2.2). */
export const CONNECTION_SPECIFIC = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);
const PSEUDO = new Set([':method', ':scheme', ':path', ':authority']);
/** The memory overhead of a string. */
const STRING_BYTES = 16;
const VALID_NAME = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/;
/** Control characters that end a line, and spaces at either end. */
const INVALID_VALUE = /[\0\r\n]|^[ \t]|[ \t]$/;

/** The headers of a request, or its trailers. */
export class RequestHeaders {
  /** Alternating names and values. Each character is one byte. */
  readonly fields: readonly string[];
  /** False if the list was too long, and its end is missing. */
  readonly isComplete: boolean;
  /** The approximate size in memory. */
  readonly bytes: number;
  readonly method: string;
  readonly path: string;
  /** The value of Content-Length; -1 if there is none. */
  readonly contentLength: number;
  /** Whether these are valid request headers (RFC 9113, section 8.3.1). */
  readonly areValid: boolean;

  constructor(fields: readonly string[], isComplete: boolean) {
    this.fields = fields;
    this.isComplete = isComplete;
    this.bytes = fields.reduce((sum, { length }) => sum + length + STRING_BYTES, 0);
    this.method = this.get(':method') ?? '';
    this.path = this.get(':path') ?? '';
    this.contentLength = Number(this.get('content-length') ?? -1);
    const hasScheme = this.get(':scheme') !== undefined;
    const hasTarget =
      this.method === 'CONNECT' ? !hasScheme && this.path === '' : hasScheme && this.path !== '';
    this.areValid = this.method !== '' && hasTarget && this.#areValid(PSEUDO);
  }

  /** The first value with this name. */
  get(name: string): string | undefined {
    const { fields } = this;
    for (let at = 0; at < fields.length; at += 2) if (fields[at] === name) return fields[at + 1];
    return undefined;
  }

  /** Whether these are valid trailers. */
  get areValidTrailers(): boolean {
    return this.#areValid(new Set());
  }

  #areValid(pseudo: ReadonlySet<string>): boolean {
    const { fields } = this;
    const seen = new Set<string>();
    let isRegular = false;
    for (let at = 0; at < fields.length; at += 2) {
      const [name, value] = [fields[at] as string, fields[at + 1] as string];
      if (INVALID_VALUE.test(value)) return false;
      if (name.startsWith(':')) {
        if (isRegular || seen.has(name) || !pseudo.has(name)) return false;
        seen.add(name);
      } else {
        isRegular = true;
        if (!VALID_NAME.test(name) || CONNECTION_SPECIFIC.has(name)) return false;
        if (name === 'te' && value !== 'trailers') return false;
        if (name === 'content-length' && !(/^\d+$/.test(value) && Number(value) === this.contentLength))
          return false;
      }
    }
    return true;
  }
}
