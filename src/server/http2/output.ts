import type { Duplex } from 'node:stream';
import { DEFAULT_WINDOW, FRAME, FrameWriter, MAX_FRAME_BYTES, MAX_WINDOW } from './frames.js';
import { NO_TABLE } from './hpack/encoder.js';
import type { FrameBudget, Memory } from './limits.js';
import { MAX_BUSY_BYTES, MAX_DATA_IN_SOCKET, MAX_IN_SOCKET } from './limits.js';

/** A stream with data that has to wait. */
export interface WaitingStream {
  /** Sends one frame, and calls {@link Output.wait} if another one could follow. */
  sendNext(): void;
  /** Asks again whether {@link Output.mustWait}. */
  retry(): void;
}

/**
 * The frames that a connection sends. Those of one turn of the event loop leave in one write. Data waits for the
 * client's window and for the socket; streams take turns then.
 */
export class Output {
  readonly #socket: Duplex;
  readonly #budget: FrameBudget;
  readonly #due: () => void;
  readonly #frames = new FrameWriter();
  readonly #waiting = new Set<WaitingStream>();
  #window = DEFAULT_WINDOW;
  #hasSentHeaders = false;
  /** Streams whose requests aren't served yet, because too many responses wait. */
  readonly #delayed = new Set<WaitingStream>();
  readonly #memory: Memory;
  /** What all streams hold: parts of requests, and responses that wait. */
  #heldBytes = 0;
  /** Only the responses. Parts of requests must not make a stream wait: it could never complete them. */
  unsentBytes = 0;

  /** `due` is called with the first frame of a turn; {@link flush} must follow. */
  constructor(socket: Duplex, budget: FrameBudget, memory: Memory, due: () => void) {
    this.#socket = socket;
    this.#memory = memory;
    this.#budget = budget;
    this.#due = due;
    socket.on('drain', () => {
      socket.resume();
      this.serve();
    });
  }

  /** Where to write the frames that need no window. */
  get frames(): FrameWriter {
    if (this.#frames.length === 0) this.#due();
    return this.#frames;
  }

  headers(stream: number, block: Buffer, isEnd: boolean): void {
    this.#budget.earn();
    // The first block must tell clients that allow only a small table that there is none.
    this.frames.headers(stream, this.#hasSentHeaders ? block : Buffer.concat([NO_TABLE, block]), isEnd);
    this.#hasSentHeaders = true;
  }

  /** Sends as much as possible, up to `to`, in one frame. Returns how far it came. */
  data(stream: number, bytes: Buffer, from: number, to: number): number {
    const end = Math.min(to, from + Math.min(this.#room(), MAX_FRAME_BYTES));
    if (end <= from) return from;
    this.#window -= end - from;
    this.#budget.earn();
    this.frames.frame(FRAME.data, 0, stream, bytes, from, end);
    return end;
  }

  /** The stream has data and a window for it. */
  wait(stream: WaitingStream): void {
    this.#waiting.add(stream);
  }

  forget(stream: WaitingStream): void {
    // Almost always, nothing waits. A search would first have to give the stream a hash.
    if (this.#waiting.size + this.#delayed.size === 0) return;
    this.#waiting.delete(stream);
    this.#delayed.delete(stream);
    if (this.#delayed.size > 0) this.#due();
  }

  /** Counts what a stream holds, or no longer holds. Returns false if it must be reset, because there is no memory. */
  hold(bytes: number): boolean {
    this.#heldBytes += bytes;
    return this.#memory.hold(bytes, this.#heldBytes);
  }

  mustWait(stream: WaitingStream): boolean {
    if (this.unsentBytes <= MAX_BUSY_BYTES) return false;
    this.#delayed.add(stream);
    return true;
  }

  /** Returns false if the window would become too large. */
  widen(bytes: number): boolean {
    this.#window += bytes;
    this.serve();
    return this.#window <= MAX_WINDOW;
  }

  /** Writes what was collected. */
  flush(): void {
    const socket = this.#socket;
    for (const stream of this.#delayed) {
      if (this.unsentBytes > MAX_BUSY_BYTES) break;
      this.#delayed.delete(stream);
      stream.retry();
    }
    if (this.#frames.length === 0 || !socket.writable) return;
    const hasDrained = socket.write(this.#frames.take());
    if (socket.writableLength > MAX_IN_SOCKET) socket.pause();
    else if (hasDrained) this.serve();
  }

  /** The streams take turns: one that has more to send is added again, and comes last. */
  serve(): void {
    for (const stream of this.#waiting) {
      if (this.#room() <= 0) return;
      this.#waiting.delete(stream);
      stream.sendNext();
    }
  }

  #room(): number {
    const queued = this.#socket.writableLength + this.#frames.length;
    return queued < MAX_DATA_IN_SOCKET ? this.#window : 0;
  }
}
