import type { StreamCall } from '../../grpc/call.js';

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
