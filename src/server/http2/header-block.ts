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
  bytes: Buffer;

  constructor(stream: number, flags: number, payload: Buffer) {
    this.stream = stream;
    this.isEnd = (flags & FLAG.endStream) !== 0;
    this.isComplete = (flags & FLAG.endHeaders) !== 0;
    this.bytes = (flags & FLAG.padded) === 0 ? payload : withoutPadding(payload);
    if ((flags & FLAG.priority) === 0) return;
    if (this.bytes.length < PRIORITY_BYTES) throw ConnectionError.protocol('HEADERS without their priority');
    this.bytes = this.bytes.subarray(PRIORITY_BYTES);
  }

  add(flags: number, payload: Buffer): void {
    if (this.bytes.length + payload.length > MAX_HEADER_BYTES)
      throw new ConnectionError(CODE.enhanceYourCalm, `more than ${MAX_HEADER_BYTES} bytes of headers`);
    this.bytes = Buffer.concat([this.bytes, payload]);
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
