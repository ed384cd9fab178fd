import { Histogram } from '../../lib/index.ts';

/** Upper bounds in seconds, as in etcd: from 0.1 ms to 3.3 s, each twice the previous one. */
const BOUNDS = Array.from({ length: 16 }, (_, power) => 0.0001 * 2 ** power);

/** Traffic with one peer since this process started. */
export interface PeerStats {
  sentBytes: number;
  receivedBytes: number;
  /** Number of connection failures plus messages that were dropped because the queue was full. */
  sendFailures: number;
  readonly roundTrips: Histogram;
}

/** Statistics per peer, for metrics. To bound its size, callers must record only configured or admitted peers. */
export class PeerTraffic {
  readonly #peers = new Map<bigint, PeerStats>();

  forPeer(id: bigint): PeerStats {
    let stats = this.#peers.get(id);
    if (stats === undefined) {
      stats = { sentBytes: 0, receivedBytes: 0, sendFailures: 0, roundTrips: new Histogram(BOUNDS) };
      this.#peers.set(id, stats);
    }
    return stats;
  }

  get all(): ReadonlyMap<bigint, PeerStats> {
    return this.#peers;
  }
}
