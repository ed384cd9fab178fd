import type { WatchBatch, Watcher, WatchSink, WatchSpec } from '../../../../store/mvcc/index.js';
import type { StreamCall } from '../../call.js';
import { type EventCache, encodeWatchId, joinResponse } from './encoding.js';

/** Size of merged events above which they are sent. */
const MERGE_BYTES = 64 * 1024;

/** The options of one watcher. */
export interface ChannelSpec {
  readonly id: bigint;
  readonly watch: WatchSpec;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
  /** Size above which one revision may be split over several responses; 0 for never. */
  readonly fragmentBytes: number;
}

/** The part of a stream that its channels use. */
export interface ChannelPort {
  readonly output: WatchOutput;
  readonly events: EventCache;
  /** The encoded header of a revision. */
  header(revision: number): Buffer;
  /** The channel holds events and must be flushed before this turn ends. */
  dirty(channel: WatchChannel): void;
  /** The channel has paused because the output is full. */
  stalled(channel: WatchChannel): void;
  ended(channel: WatchChannel, compactRevision: number): void;
}

/**
 * One watcher of a stream: converts revisions to responses. Live revisions are sent immediately; while history is
 * replayed, complete revisions are merged to reduce the number of responses.
 */
export class WatchChannel implements WatchSink {
  readonly spec: ChannelSpec;
  /** Set by the stream right after the watcher has been created. */
  watcher: Watcher | undefined;
  /** No event was sent since the last progress notification was due. */
  quiet = true;
  readonly #port: ChannelPort;
  readonly #id: Buffer;
  #held: Buffer[] = [];
  #heldBytes = 0;
  #heldRevision = 0;

  constructor(spec: ChannelSpec, port: ChannelPort) {
    this.spec = spec;
    this.#port = port;
    this.#id = encodeWatchId(spec.id);
  }

  /** Whether everything up to the store's revision has been sent. */
  get synced(): boolean {
    return this.#held.length === 0 && this.watcher?.synced === true;
  }

  deliver(batch: WatchBatch): boolean {
    this.quiet = false;
    const { events, output } = this.#port;
    const { prevKv, fragmentBytes } = this.spec;
    const isLive = batch.committedAtMs !== undefined && this.#held.length === 0;
    if (isLive && fragmentBytes === 0) {
      output.send(events.response(batch, this.#port.header(batch.revision), this.#id, prevKv));
    } else {
      const encoded = batch.events.map((event) => events.encode(event, prevKv));
      const bytes = encoded.reduce((sum, { length }) => sum + length, 0);
      if (fragmentBytes > 0 && (isLive || bytes >= fragmentBytes)) {
        this.flush();
        this.#sendFragments(batch.revision, encoded);
      } else {
        this.#hold(batch.revision, encoded, bytes);
      }
    }
    if (!output.full) return true;
    this.flush();
    this.#port.stalled(this);
    return false;
  }

  compacted(compactRevision: number): void {
    this.flush();
    this.#port.ended(this, compactRevision);
  }

  /** Sends the held events. */
  flush(): void {
    if (this.#held.length === 0) return;
    const message = joinResponse(this.#port.header(this.#heldRevision), this.#id, this.#held, false);
    this.drop();
    this.#port.output.send(message);
  }

  /** Discards the held events. */
  drop(): void {
    this.#port.output.hold(-this.#heldBytes);
    this.#held = [];
    this.#heldBytes = 0;
  }

  #hold(revision: number, events: readonly Buffer[], bytes: number): void {
    // A merged response must stay below the size at which a client that allows fragments expects them.
    const limit = this.spec.fragmentBytes > 0 ? Math.min(MERGE_BYTES, this.spec.fragmentBytes) : MERGE_BYTES;
    if (this.#heldBytes + bytes > limit) this.flush();
    if (this.#held.length === 0) this.#port.dirty(this);
    for (const event of events) this.#held.push(event);
    this.#heldBytes += bytes;
    this.#heldRevision = revision;
    this.#port.output.hold(bytes);
    if (this.#heldBytes >= limit) this.flush();
  }

  #sendFragments(revision: number, events: readonly Buffer[]): void {
    const header = this.#port.header(revision);
    let part: Buffer[] = [];
    let bytes = 0;
    for (const event of events) {
      if (part.length > 0 && bytes + event.length >= this.spec.fragmentBytes) {
        this.#port.output.send(joinResponse(header, this.#id, part, true));
        part = [];
        bytes = 0;
      }
      part.push(event);
      bytes += event.length;
    }
    this.#port.output.send(joinResponse(header, this.#id, part, false));
  }
}

/** The unsent responses of one watch stream, with the events that wait to be merged into one. */
export class WatchOutput {
  readonly #call: StreamCall<Buffer>;
  readonly #highBytes: number;
  #heldBytes = 0;
  #wasFull = false;

  constructor(call: StreamCall<Buffer>, highBytes: number) {
    this.#call = call;
    this.#highBytes = highBytes;
  }

  /**
   * Whether delivery should stop. Data that was accepted while full is still sent, so the limit may be exceeded by one
   * revision.
   */
  get full(): boolean {
    const full = this.#call.unsentBytes + this.#heldBytes >= this.#highBytes || this.#call.mustWait();
    if (full) this.#wasFull = true;
    return full;
  }

  /** Whether it has been full, and is half empty now. Returns true once. */
  hasRoomAgain(): boolean {
    const hasRoom = this.#wasFull && this.#call.unsentBytes + this.#heldBytes <= this.#highBytes / 2;
    if (hasRoom) this.#wasFull = false;
    return hasRoom;
  }

  /** Adds bytes that wait to be merged into one response; negative when they are passed to {@link send}. */
  hold(bytes: number): void {
    this.#heldBytes += bytes;
  }

  send(message: Buffer): void {
    this.#call.send(message);
  }
}
