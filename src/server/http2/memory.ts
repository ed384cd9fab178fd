/** Counts what the connections of a server hold for their clients: parts of requests, and responses that wait. */
export class Memory {
  readonly #maxBytes: number;
  #bytes = 0;
  connections = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Counts more bytes, or fewer if negative, for a connection that holds `ownBytes` now. Returns false if these are too
   * many: then the stream must be reset. Even if others hold everything, each connection has an equal share.
   */
  hold(bytes: number, ownBytes: number): boolean {
    const heldBefore = this.#bytes;
    this.#bytes += bytes;
    return bytes <= 0 || heldBefore <= this.#maxBytes || ownBytes <= this.#maxBytes / this.connections;
  }
}
