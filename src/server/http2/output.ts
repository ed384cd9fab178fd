import type { Duplex } from 'node:stream';
import { DEFAULT_WINDOW, FRAME, FrameWriter, MAX_FRAME_BYTES, MAX_WINDOW } from './frames.js';
import { NO_TABLE } from './hpack/encoder.js';
import type { FrameBudget, MemoryBudget } from './limits.js';
import { MAX_UNSENT_BYTES, SOCKET_DATA_LIMIT_BYTES, SOCKET_PAUSE_BYTES } from './limits.js';

/** A stream that is blocked by flow control or by backpressure. */
export interface BlockedStream {
  /** Sends one frame, and calls {@link Output.enqueue} if another one could follow. */
  sendNext(): void;
  /** Called when {@link Output.isBackpressured} may have become false. */
  onBackpressureEased(): void;
}

/**
 * The sending side of a connection. All frames of one iteration of the event loop leave in one write. Data that exceeds
 * the client's window or the socket's buffer is queued, and the streams are then served round-robin.
 */
export class Output {
  readonly #socket: Duplex;
  readonly #frameBudget: FrameBudget;
  readonly #scheduleFlush: () => void;
  readonly #frames = new FrameWriter();
  readonly #sendQueue = new Set<BlockedStream>();
  #window = DEFAULT_WINDOW;
  #hasSentHeaders = false;
  /** Streams whose requests aren't served yet, because too many responses are queued. */
  readonly #backpressured = new Set<BlockedStream>();
  readonly #memory: MemoryBudget;
  /** The memory of all streams: partial requests and queued responses. */
  #memoryBytes = 0;
  /**
   * Queued responses only. Partial requests must not cause backpressure, because a paused stream could never complete
   * them.
   */
  unsentBytes = 0;

  /** `scheduleFlush` is called with the first frame after each flush; {@link flush} must follow. */
  constructor(socket: Duplex, budget: FrameBudget, memory: MemoryBudget, scheduleFlush: () => void) {
    this.#socket = socket;
    this.#memory = memory;
    this.#frameBudget = budget;
    this.#scheduleFlush = scheduleFlush;
    socket.on('drain', () => {
      socket.resume();
      this.sendQueued();
    });
  }

  /** The writer for frames that aren't subject to flow control. */
  get frames(): FrameWriter {
    if (this.#frames.length === 0) this.#scheduleFlush();
    return this.#frames;
  }

  headers(stream: number, block: Buffer, isEnd: boolean): void {
    this.#frameBudget.refund();
    // The first block sets the dynamic table's size to 0, which clients that allow only a small table require.
    this.frames.headers(stream, this.#hasSentHeaders ? block : Buffer.concat([NO_TABLE, block]), isEnd);
    this.#hasSentHeaders = true;
  }

  /**
   * Sends as much of `bytes[from, to)` as fits into one frame and the window. Returns the offset after the last byte
   * sent.
   */
  data(stream: number, bytes: Buffer, from: number, to: number): number {
    const end = Math.min(to, from + Math.min(this.#sendableBytes(), MAX_FRAME_BYTES));
    if (end <= from) return from;
    this.#window -= end - from;
    this.#frameBudget.refund();
    this.frames.frame(FRAME.data, 0, stream, bytes, from, end);
    return end;
  }

  /** Queues a stream that has both data and a stream window for it. */
  enqueue(stream: BlockedStream): void {
    this.#sendQueue.add(stream);
  }

  remove(stream: BlockedStream): void {
    // Both sets are almost always empty, and a lookup would make V8 assign a hash to the stream.
    if (this.#sendQueue.size + this.#backpressured.size === 0) return;
    this.#sendQueue.delete(stream);
    this.#backpressured.delete(stream);
    if (this.#backpressured.size > 0) this.#scheduleFlush();
  }

  /**
   * Charges or releases the memory of a stream. Returns false if the budget is exceeded and the stream must be reset.
   */
  trackMemory(bytes: number): boolean {
    this.#memoryBytes += bytes;
    return this.#memory.charge(bytes, this.#memoryBytes);
  }

  isBackpressured(stream: BlockedStream): boolean {
    if (this.unsentBytes <= MAX_UNSENT_BYTES) return false;
    this.#backpressured.add(stream);
    return true;
  }

  /** Returns false if the window would become too large. */
  adjustSendWindow(bytes: number): boolean {
    this.#window += bytes;
    this.sendQueued();
    return this.#window <= MAX_WINDOW;
  }

  /** Writes the collected frames to the socket. */
  flush(): void {
    const socket = this.#socket;
    for (const stream of this.#backpressured) {
      if (this.unsentBytes > MAX_UNSENT_BYTES) break;
      this.#backpressured.delete(stream);
      stream.onBackpressureEased();
    }
    if (this.#frames.length === 0 || !socket.writable) return;
    const hasDrained = socket.write(this.#frames.take());
    if (socket.writableLength > SOCKET_PAUSE_BYTES) socket.pause();
    else if (hasDrained) this.sendQueued();
  }

  /** Sends queued data round-robin: a stream that has more to send is queued again at the end. */
  sendQueued(): void {
    for (const stream of this.#sendQueue) {
      if (this.#sendableBytes() <= 0) return;
      this.#sendQueue.delete(stream);
      stream.sendNext();
    }
  }

  #sendableBytes(): number {
    const queued = this.#socket.writableLength + this.#frames.length;
    return queued < SOCKET_DATA_LIMIT_BYTES ? this.#window : 0;
  }
}
