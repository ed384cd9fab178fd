import { CODE, ConnectionError } from './errors.js';
import { FLAG } from './frames.js';
import { MAX_HEADER_BYTES } from './limits.js';

const PRIORITY_BYTES = 5;

/** The headers or trailers of a request, which may continue in further frames. */
export class HeaderBlock {
  readonly stream: number;
  /** Whether the HEADERS frame has END_STREAM. */
  readonly isEnd: boolean;
  isComplete: boolean;
  readonly #parts: Buffer[];
  #length: number;

  constructor(stream: number, flags: number, payload: Buffer) {
    this.stream = stream;
    this.isEnd = (flags & FLAG.endStream) !== 0;
    this.isComplete = (flags & FLAG.endHeaders) !== 0;
    let bytes = (flags & FLAG.padded) === 0 ? payload : withoutPadding(payload);
    if ((flags & FLAG.priority) !== 0) {
      if (bytes.length < PRIORITY_BYTES) throw ConnectionError.protocol('HEADERS without their priority');
      bytes = bytes.subarray(PRIORITY_BYTES);
    }
    this.#parts = [bytes];
    this.#length = bytes.length;
  }

  /** Returns the encoded fields. Copies them if they came in several frames. */
  join(): Buffer {
    return this.#parts.length === 1 ? (this.#parts[0] as Buffer) : Buffer.concat(this.#parts);
  }

  add(flags: number, payload: Buffer): void {
    this.#length += payload.length;
    if (this.#length > MAX_HEADER_BYTES)
      throw new ConnectionError(CODE.enhanceYourCalm, `more than ${MAX_HEADER_BYTES} bytes of headers`);
    if (payload.length > 0) this.#parts.push(payload);
    this.isComplete = (flags & FLAG.endHeaders) !== 0;
  }
}

/** The content of a padded frame (RFC 9113, section 6.1). */
export function withoutPadding(payload: Buffer): Buffer {
  const padding = payload[0];
  if (padding === undefined) throw ConnectionError.frameSize('a padded frame without its pad length');
  if (padding >= payload.length) throw ConnectionError.protocol('more padding than payload');
  return payload.subarray(1, payload.length - padding);
}
