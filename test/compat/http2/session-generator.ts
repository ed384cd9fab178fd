import { Prng } from '../../../src/store/raft/prng.ts';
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
} from '../../unit/server/http2-wire.ts';
import { END_HEADERS, END_STREAM, INITIAL_WINDOW_SIZE, PADDED } from './connection.ts';
import { block, fields, integer, message, RANGE_K } from './request.ts';

const PATHS = [
  'KV/Range',
  'Watch/Watch',
  'Lease/LeaseKeepAlive',
  'Maintenance/Status',
  'KV/Nothing',
] as const;
const WATCH_K = message(Buffer.from([0x0a, 3, 0x0a, 1, 0x6b]));

/** Generates random client sessions, valid or corrupted. The same seed gives the same session. */
export class SessionGenerator extends Prng {
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  bytes(maxLength: number): Buffer {
    return Buffer.from(Array.from({ length: this.below(maxLength + 1) }, () => this.below(256)));
  }

  /** The preface, and valid frames, one in each buffer. */
  valid(): Buffer[] {
    const sent = [PREFACE, settings([INITIAL_WINDOW_SIZE, this.pick([0, 100, 65_535])]), ACK];
    for (let stream = 1; this.chance(0.85); stream += 2) {
      sent.push(...this.#call(stream));
      if (this.chance(0.3)) sent.push(this.#controlFrame(stream));
    }
    if (this.chance(0.1)) sent.push(frame(GOAWAY, 0, 0, Buffer.alloc(8)));
    return sent;
  }

  /** A valid session with one to four mutations. */
  corrupted(): Buffer[] {
    const frames = this.valid();
    // Earlier mutations may have removed all frames.
    for (let mutations = 1 + this.below(4); mutations > 0 && frames.length > 0; mutations--) {
      const at = this.below(frames.length);
      const original = Buffer.from(frames[at] ?? []);
      const mutate = this.pick<() => Buffer[]>([
        () => [],
        () => [original, original],
        () => [original, this.bytes(30)],
        () => [original.subarray(0, this.below(original.length + 1))],
        () => [frame(this.below(11), this.below(256), this.below(10), this.bytes(40)), original],
        () => {
          const other = this.below(frames.length);
          const moved = frames[other] ?? original;
          frames[other] = original;
          return [moved];
        },
        () => {
          if (original.length > 0) original[this.below(original.length)] = this.below(256);
          return [original];
        },
        () => {
          if (original.length > 2)
            original.writeUIntBE(this.pick([0, 1, 2 ** 14, 2 ** 24 - 1, this.below(100)]), 0, 3);
          return [original];
        },
      ]);
      frames.splice(at, 1, ...mutate());
    }
    return frames;
  }

  /** Splits bytes into single bytes, into chunks of random lengths, or hardly at all. */
  split(bytes: Buffer): Buffer[] {
    const maxLength = this.pick([1, 10, 100, 1_000, bytes.length, bytes.length]);
    const pieces: Buffer[] = [];
    for (let at = 0; at < bytes.length;) {
      const to = at + 1 + this.below(Math.max(1, maxLength));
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

  #controlFrame(stream: number): Buffer {
    return this.pick([
      settings([INITIAL_WINDOW_SIZE, this.below(2 ** 17)]),
      frame(PING, 0, 0, Buffer.alloc(8)),
      frame(PRIORITY, 0, stream, Buffer.alloc(5)),
      frame(WINDOW_UPDATE, 0, this.pick([0, stream]), Buffer.from([0, 0, 1, this.below(256)])),
      frame(RST_STREAM, 0, stream, Buffer.from([0, 0, 0, 8])),
    ]);
  }
}
