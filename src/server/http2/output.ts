import type { Duplex } from 'node:stream';
import type { Clock, Timer } from '../../lib/io/index.js';
import { Backlog, type WaitingStream } from './backlog.js';
import type { ByteQueue } from './byte-queue.js';
import { DEFAULT_WINDOW, FLAG, FRAME, FrameWriter, MAX_FRAME_BYTES, MAX_WINDOW } from './frames.js';
import { NO_TABLE } from './hpack/encoder.js';
import type { FrameBudget, MemoryBudget } from './limits.js';
import { MIN_USEFUL_DATA_BYTES, SOCKET_DATA_LIMIT_BYTES, SOCKET_PAUSE_BYTES } from './limits.js';

/** Data of this size is passed to the socket where it is. Less is cheaper to copy than to pass separately. */
const ZERO_COPY_BYTES = 2 * 1024;

/**
 * The payload of the PING with which gRPC's Go client estimates the bandwidth-delay product. It sends one for every
 * response, unless its previous one is still unacknowledged.
 */
const BANDWIDTH_PROBE = Buffer.from([2, 4, 16, 16, 9, 14, 7, 7]);
/** How long the acknowledgement of that PING waits for other frames; QUIC's default for delayed acknowledgements. */
const MAX_ACK_DELAY_MS = 25;

/** A stream that is blocked by flow control or by backpressure. */
export interface BlockedStream extends WaitingStream {
  /** Sends one frame, and calls {@link Output.enqueue} if another one could follow. */
  sendNext(): void;
}

/**
 * The sending side of a connection. All frames of one iteration of the event loop leave in one write. Data that exceeds
 * the client's window or the socket's buffer is queued, and the streams are then served round-robin, one frame at a
 * time. So a short message waits for at most SOCKET_DATA_LIMIT_BYTES and one frame of each other stream.
 */
export class Output {
  readonly #socket: Duplex;
  readonly #frameBudget: FrameBudget;
  readonly #clock: Clock;
  readonly #scheduleFlush: () => void;
  /** Runs while the acknowledgement of a bandwidth probe is delayed. */
  #ackTimer: Timer | undefined;
  /** The next write: these buffers, followed by the content of `#frames`. */
  #chunks: Buffer[] = [];
  #chunkBytes = 0;
  readonly #frames = new FrameWriter();
  readonly #sendQueue = new Set<BlockedStream>();
  #window = DEFAULT_WINDOW;
  #hasSentHeaders = false;
  /** By kind of request. Empty on most connections, because their responses have never been queued. */
  readonly #backlogs = new Map<string, Backlog>();
  readonly #memory: MemoryBudget;
  /** The memory of all streams: partial requests and queued responses. */
  #memoryBytes = 0;

  /** `scheduleFlush` is called with the first frame after each flush; {@link flush} must follow. */
  constructor(
    socket: Duplex,
    budget: FrameBudget,
    memory: MemoryBudget,
    clock: Clock,
    scheduleFlush: () => void,
  ) {
    this.#clock = clock;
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
    if (this.#collectedBytes === 0) this.#scheduleFlush();
    if (this.#ackTimer !== undefined) {
      this.#ackTimer.cancel();
      this.#ackTimer = undefined;
      this.#frames.frame(FRAME.ping, FLAG.ack, 0, BANDWIDTH_PROBE);
    }
    return this.#frames;
  }

  /**
   * Acknowledges a PING. A bandwidth probe on an otherwise silent connection is acknowledged together with the next
   * frame: a write of its own would double the system calls of a short request, on both sides (docs/decisions/0020).
   */
  acknowledgePing(payload: Buffer): void {
    const isSilent = this.#collectedBytes === 0 && this.#ackTimer === undefined;
    if (!isSilent || !BANDWIDTH_PROBE.equals(payload)) {
      this.frames.frame(FRAME.ping, FLAG.ack, 0, payload);
      return;
    }
    this.#ackTimer = this.#clock.schedule(MAX_ACK_DELAY_MS, () => {
      this.#ackTimer = undefined;
      this.frames.frame(FRAME.ping, FLAG.ack, 0, BANDWIDTH_PROBE);
    });
  }

  headers(stream: number, block: Buffer, isEnd: boolean): void {
    this.#frameBudget.refund();
    // The first block sets the dynamic table's size to 0, which clients that allow only a small table require.
    this.frames.headers(stream, this.#hasSentHeaders ? block : Buffer.concat([NO_TABLE, block]), isEnd);
    this.#hasSentHeaders = true;
  }

  /** Sends as much of the queue as fits into one frame and both windows. Returns the number of bytes. */
  data(stream: number, queue: ByteQueue, streamWindow: number): number {
    const length = Math.min(queue.length, streamWindow, this.#sendableBytes(), MAX_FRAME_BYTES);
    if (length <= 0) return 0;
    this.#window -= length;
    if (length === queue.length || length >= MIN_USEFUL_DATA_BYTES) this.#frameBudget.refund();
    this.frames.dataHeader(stream, length);
    for (let missing = length; missing > 0; ) {
      const bytes = queue.shift(missing);
      missing -= bytes.length;
      this.#append(bytes);
    }
    return length;
  }

  #append(bytes: Buffer): void {
    // If nothing precedes it in `#frames`, a copy would be a chunk of its own as well.
    if (bytes.length < ZERO_COPY_BYTES && this.#frames.length > 0) {
      this.#frames.raw(bytes);
      return;
    }
    this.#chunkBytes += this.#frames.length + bytes.length;
    if (this.#frames.length > 0) this.#chunks.push(this.#frames.take());
    this.#chunks.push(bytes);
  }

  /** Queues a stream that has both data and a stream window for it. */
  enqueue(stream: BlockedStream): void {
    this.#sendQueue.add(stream);
  }

  remove(stream: BlockedStream, kind: string): void {
    // A lookup would make V8 assign a hash to the stream.
    if (this.#backlogs.size === 0) return;
    this.#sendQueue.delete(stream);
    const backlog = this.#backlogs.get(kind);
    if (backlog?.hasWaiting !== true) return;
    backlog.remove(stream);
    this.#scheduleFlush();
  }

  /** Counts queued responses to this kind of request; `bytes` is negative when they are sent or discarded. */
  addUnsent(kind: string, bytes: number): void {
    const backlog = this.#backlogs.get(kind) ?? new Backlog();
    backlog.unsentBytes += bytes;
    this.#backlogs.set(kind, backlog);
  }

  /**
   * Charges or releases the memory of a stream. Returns false if the budget is exceeded and the stream must be reset.
   */
  trackMemory(bytes: number): boolean {
    this.#memoryBytes += bytes;
    return this.#memory.charge(bytes, this.#memoryBytes);
  }

  isBackpressured(stream: BlockedStream, kind: string): boolean {
    return this.#backlogs.get(kind)?.isFull(stream) === true;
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
    for (const backlog of this.#backlogs.values()) backlog.resumeWaiting();
    if (this.#collectedBytes === 0 || !socket.writable) return;
    const hasDrained = this.#chunks.length === 0 ? socket.write(this.#frames.take()) : this.#writeChunks();
    if (socket.writableLength > SOCKET_PAUSE_BYTES) socket.pause();
    else if (hasDrained) this.sendQueued();
  }

  /** Passes several buffers to the socket for one system call. Returns what its `write` returns. */
  #writeChunks(): boolean {
    const chunks = this.#chunks;
    if (this.#frames.length > 0) chunks.push(this.#frames.take());
    this.#chunks = [];
    this.#chunkBytes = 0;
    let hasDrained = true;
    this.#socket.cork();
    for (const chunk of chunks) hasDrained = this.#socket.write(chunk);
    this.#socket.uncork();
    return hasDrained;
  }

  /** Sends queued data round-robin: a stream that has more to send is queued again at the end. */
  sendQueued(): void {
    for (const stream of this.#sendQueue) {
      if (this.#sendableBytes() <= 0) return;
      this.#sendQueue.delete(stream);
      stream.sendNext();
    }
  }

  get #collectedBytes(): number {
    return this.#chunkBytes + this.#frames.length;
  }

  #sendableBytes(): number {
    const queued = this.#socket.writableLength + this.#collectedBytes;
    return queued < SOCKET_DATA_LIMIT_BYTES ? this.#window : 0;
  }
}
