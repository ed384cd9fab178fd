/** The order in which a client tries the servers of one store: it stays with the first one until that fails. */
export class FailoverOrder<Server> {
  readonly #nameOf: (server: Server) => string;
  #all: readonly Server[];

  constructor(servers: readonly Server[], nameOf: (server: Server) => string) {
    this.#all = servers;
    this.#nameOf = nameOf;
  }

  /** Never modified, so a request can try each server while other requests change the order. */
  get all(): readonly Server[] {
    return this.#all;
  }

  /** Moves a server that has failed to the end. */
  demote(failed: Server): void {
    const isFailed = (server: Server): boolean => this.#nameOf(server) === this.#nameOf(failed);
    this.#all = [...this.#all.filter((server) => !isFailed(server)), ...this.#all.filter(isFailed)];
  }

  /** Replaces the servers, and returns those that are gone. The first one stays first, unless it is gone. */
  replace(servers: readonly Server[]): readonly Server[] {
    const names = servers.map(this.#nameOf);
    const gone = this.#all.filter((server) => !names.includes(this.#nameOf(server)));
    // DNS shuffles its answers, which must not disturb the order.
    if (gone.length === 0 && servers.length === this.#all.length) return gone;
    const [current = ''] = this.#all.map(this.#nameOf);
    const first = Math.max(0, names.indexOf(current));
    this.#all = [...servers.slice(first), ...servers.slice(0, first)];
    return gone;
  }
}
