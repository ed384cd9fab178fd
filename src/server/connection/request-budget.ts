/**
 * Chosen so that the daemon, including the garbage that unfinished requests leave on the heap, fits a host with 1 GiB.
 */
const MAX_BYTES = 128 * 1024 * 1024;

/** A request that has been partly received into memory. */
export interface UnfinishedRequest {
  /** Must reject the request and free its memory. The budget has already removed it. */
  evict(): void;
}

/**
 * Limits the memory of a server's unfinished requests, over HTTP/1 and HTTP/2 together. When it is exhausted, the
 * oldest requests are evicted, so a client that sends slowly or never finishes can't starve the others.
 */
export class RequestBudget {
  readonly #maxBytes: number;
  /** The size of each request, oldest first. */
  readonly #requests = new Map<UnfinishedRequest, number>();
  #bytes = 0;

  constructor(maxBytes = MAX_BYTES) {
    this.#maxBytes = maxBytes;
  }

  /** Records how many bytes a request occupies now; 0 removes it. May evict others, but never this one. */
  set(request: UnfinishedRequest, bytes: number): void {
    this.#bytes += bytes - (this.#requests.get(request) ?? 0);
    if (bytes === 0) {
      this.#requests.delete(request);
      return;
    }
    this.#requests.set(request, bytes);
    // Even the first step of an iteration takes linear time, because it skips the entries that were deleted.
    if (this.#bytes <= this.#maxBytes) return;
    for (const oldest of this.#requests.keys()) {
      if (this.#bytes <= this.#maxBytes) return;
      // One request may be as large as --max-request-bytes allows.
      if (oldest === request) continue;
      this.set(oldest, 0);
      oldest.evict();
    }
  }
}
