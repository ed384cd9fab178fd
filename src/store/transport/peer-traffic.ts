import { Histogram } from '../../lib/index.js';

/** Upper bounds in seconds, as in etcd: from 0.1 ms to 3.3 s, each twice the previous one. */
const BOUNDS = Array.from({ length: 16 }, (_, power) => 0.0001 * 2 ** power);

/** What was exchanged with one member since the start. */
export interface PeerStats {
  sentBytes: number;
  receivedBytes: number;
  /** Losses of the connection, and messages that were dropped because the queue was full. */
  sendFailures: number;
  readonly roundTrips: Histogram;
}

/** Counts for metrics, by member. Only members that this one has connected to, or admitted, may be counted. */
export class PeerTraffic {
  readonly #peers = new Map<bigint, PeerStats>();

  forPeer(id: bigint): PeerStats {
    let counts = this.#peers.get(id);
    if (counts === undefined) {
      counts = { sentBytes: 0, receivedBytes: 0, sendFailures: 0, roundTrips: new Histogram(BOUNDS) };
      this.#peers.set(id, counts);
    }
    return counts;
  }

  get all(): ReadonlyMap<bigint, PeerStats> {
    return this.#peers;
  }
}
