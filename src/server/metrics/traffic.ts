import type { PeerStats } from '../../store/transport/index.ts';
import type { Registry } from '../metrics-registry/registry.ts';

/** Registers the traffic of gRPC clients, including HTTP/2 framing. */
export function registerClientTraffic(
  registry: Registry,
  bytes: { readonly received: number; readonly sent: number },
): void {
  for (const [direction, help] of [
    ['received', 'Bytes received from gRPC clients.'],
    ['sent', 'Bytes sent to gRPC clients.'],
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
  counter('sent_bytes', 'Bytes sent to a member.', 'To', ({ sentBytes }) => sentBytes);
  counter('received_bytes', 'Bytes received from a member.', 'From', (peer) => peer.receivedBytes);
  counter(
    'sent_failures',
    'Failed connections and dropped messages to a member.',
    'To',
    ({ sendFailures }) => sendFailures,
  );
  const name = 'etcd_network_peer_round_trip_time_seconds';
  const help = 'Time until a member responds to a ping.';
  registry.histogram({ name, help, labelNames: ['To'] }, () =>
    [...peers].map(([id, { roundTrips }]) => [roundTrips, { To: id.toString(16) }]),
  );
}
