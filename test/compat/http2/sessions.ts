import { Prng } from '../../../src/lib/prng.js';
import {
  ACK,
  CONTINUATION,
  DATA,
  frame,
  GOAWAY,
  HEADERS,
  PING,
  PREFACE,
  PRIORITY,
  RST_STREAM,
  settings,
  WINDOW_UPDATE,
} from '../../unit/server/http2-wire.js';
import { END_HEADERS, END_STREAM, INITIAL_WINDOW_SIZE, PADDED } from './connection.js';
import { block, fields, integer, message, RANGE_K } from './request.js';

const PATHS = [
  'KV/Range',
  'Watch/Watch',
  'Lease/LeaseKeepAlive',
  'Maintenance/Status',
  'KV/Nothing',
] as const;
const WATCH_K = message(Buffer.from([0x0a, 3, 0x0a, 1, 0x6b]));

/** Random sessions of a client, valid at first, then damaged. The same seed gives the same session. */
export class Sessions extends Prng {
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  bytes(most: number): Buffer {
    return Buffer.from(Array.from({ length: this.below(most + 1) }, () => this.below(256)));
  }

  /** The preface, and valid frames, one in each buffer. */
  valid(): Buffer[] {
    const sent = [PREFACE, settings([INITIAL_WINDOW_SIZE, this.pick([0, 100, 65_535])]), ACK];
    for (let stream = 1; this.chance(0.85); stream += 2) {
      sent.push(...this.#call(stream));
      if (this.chance(0.3)) sent.push(this.#aside(stream));
    }
    if (this.chance(0.1)) sent.push(frame(GOAWAY, 0, 0, Buffer.alloc(8)));
    return sent;
  }

  /** The same with one to four faults. */
  damaged(): Buffer[] {
    const frames = this.valid();
    // Earlier faults can have removed all frames.
    for (let faults = 1 + this.below(4); faults > 0 && frames.length > 0; faults--) {
      const at = this.below(frames.length);
      const one = Buffer.from(frames[at] ?? []);
      const change = this.pick<() => Buffer[]>([
        () => [],
        () => [one, one],
        () => [one, this.bytes(30)],
        () => [one.subarray(0, this.below(one.length + 1))],
        () => [frame(this.below(11), this.below(256), this.below(10), this.bytes(40)), one],
        () => {
          const other = this.below(frames.length);
          const moved = frames[other] ?? one;
          frames[other] = one;
          return [moved];
        },
        () => {
          if (one.length > 0) one[this.below(one.length)] = this.below(256);
          return [one];
        },
        () => {
          if (one.length > 2) one.writeUIntBE(this.pick([0, 1, 2 ** 14, 2 ** 24 - 1, this.below(100)]), 0, 3);
          return [one];
        },
      ]);
      frames.splice(at, 1, ...change());
    }
    return frames;
  }

  /** In pieces of one byte, of random lengths, or in one. */
  split(bytes: Buffer): Buffer[] {
    const most = this.pick([1, 10, 100, 1_000, bytes.length, bytes.length]);
    const pieces: Buffer[] = [];
    for (let at = 0; at < bytes.length; ) {
      const to = at + 1 + this.below(Math.max(1, most));
      pieces.push(bytes.subarray(at, to));
      at = to;
    }
    return pieces;
  }

  #call(stream: number): Buffer[] {
    const path = this.pick(PATHS);
    const pairs = fields({ ':path': `/etcdserverpb.${path}`, 'grpc-timeout': this.pick(['1S', '1m', '1H']) });
    const head = Buffer.concat([
      ...(this.chance(0.1) ? [integer(this.below(4097), 5, 0x20)] : []),
      block(pairs, this.pick([0, 0x10, 0x40])),
    ]);
    const cut = this.chance(0.2) ? this.below(head.length) : head.length;
    const body = path === 'Watch/Watch' ? WATCH_K : RANGE_K;
    const frames = [frame(HEADERS, cut === head.length ? END_HEADERS : 0, stream, head.subarray(0, cut))];
    if (cut < head.length) frames.push(frame(CONTINUATION, END_HEADERS, stream, head.subarray(cut)));
    const half = this.below(body.length);
    const padding = Buffer.alloc(this.below(256));
    frames.push(
      frame(DATA, 0, stream, body.subarray(0, half)),
      frame(
        DATA,
        PADDED | (this.chance(0.8) ? END_STREAM : 0),
        stream,
        Buffer.concat([Buffer.from([padding.length]), body.subarray(half), padding]),
      ),
    );
    return frames;
  }

  #aside(stream: number): Buffer {
    return this.pick([
      settings([INITIAL_WINDOW_SIZE, this.below(2 ** 17)]),
      frame(PING, 0, 0, Buffer.alloc(8)),
      frame(PRIORITY, 0, stream, Buffer.alloc(5)),
      frame(WINDOW_UPDATE, 0, this.pick([0, stream]), Buffer.from([0, 0, 1, this.below(256)])),
      frame(RST_STREAM, 0, stream, Buffer.from([0, 0, 0, 8])),
    ]);
  }
}
