import type { PeerStats } from '../../store/transport/index.js';
import type { Registry } from './registry.js';

/** Registers the traffic of gRPC clients, including HTTP/2 framing. */
export function registerClientTraffic(
  registry: Registry,
  bytes: { readonly received: number; readonly sent: number },
): void {
  for (const [direction, help] of [
    ['received', 'Number of bytes received from gRPC clients.'],
    ['sent', 'Number of bytes sent to gRPC clients.'],
  ] as const) {
    const name = `etcd_network_client_grpc_${direction}_bytes_total`;
    registry.counter({ name, help }, () => [[bytes[direction]]]);
  }
}

/** Registers the traffic between this member and each of the others, by member ID. */
export function registerPeerTraffic(registry: Registry, peers: ReadonlyMap<bigint, PeerStats>): void {
  const counter = (name: string, help: string, label: 'To' | 'From', read: (counts: PeerStats) => number) =>
    registry.counter({ name: `etcd_network_peer_${name}_total`, help, labelNames: [label] }, () =>
      [...peers].map(([id, counts]) => [read(counts), { [label]: id.toString(16) }]),
    );
  counter('sent_bytes', 'Number of bytes sent to a member.', 'To', ({ sentBytes }) => sentBytes);
  counter('received_bytes', 'Number of bytes received from a member.', 'From', (peer) => peer.receivedBytes);
  counter(
    'sent_failures',
    'Number of lost and failed connections to a member, and of messages to it that were dropped.',
    'To',
    ({ sendFailures }) => sendFailures,
  );
  const name = 'etcd_network_peer_round_trip_time_seconds';
  const help = 'Time until a member responds to a ping, in seconds.';
  registry.histogram({ name, help, labelNames: ['To'] }, () =>
    [...peers].map(([id, { roundTrips }]) => [roundTrips, { To: id.toString(16) }]),
  );
}
