import { isIP } from 'node:net';
import { isLoopback } from '../../../lib/index.js';
import type { Terms } from './authority.js';

/** The common name of the certificates that members show each other. Clients' certificates have other names. */
const PEER = 'confetd-peer';

/** The certificates of a host, by the names of their files. */
export function certificatesOf({ name, addresses }: CertifiedHost): Readonly<Record<string, Terms>> {
  return {
    server: { subject: name, hosts: addresses, usages: ['server'] },
    peer: { subject: PEER, hosts: addresses, usages: ['server', 'client'] },
    client: { subject: name, usages: ['client'] },
  };
}

export function clientUrl(host: CertifiedHost): string {
  return `https://${authority(host.addresses[0])}:2379`;
}

export function peerUrl(host: CertifiedHost): string {
  return `https://${authority(host.addresses[0])}:2380`;
}

/** The configuration of a host; etcd reads it, too. */
export function configOf(host: CertifiedHost, members: readonly CertifiedHost[], joins: boolean): string {
  // A name may resolve to an address that isn't on this host, such as that of a load balancer.
  const address = host.addresses.find((each) => isIP(each) !== 0) ?? '0.0.0.0';
  const bound = authority(address);
  // Programs on the host need no certificate. Hosts with loopback addresses share a machine, and so this port.
  const local = address === '0.0.0.0' || isLoopback(address) ? '' : ',http://localhost:2379';
  return `name: ${JSON.stringify(host.name)}
listen-client-urls: https://${bound}:2379${local}
advertise-client-urls: ${clientUrl(host)}
listen-peer-urls: https://${bound}:2380
initial-advertise-peer-urls: ${peerUrl(host)}
initial-cluster: ${members.map((member) => `${member.name}=${peerUrl(member)}`).join(',')}
initial-cluster-state: ${joins ? 'existing' : 'new'}
client-transport-security:
  cert-file: server.crt
  key-file: server.key
  client-cert-file: client.crt
  client-key-file: client.key
  trusted-ca-file: ca.crt
  client-cert-auth: true
peer-transport-security:
  cert-file: peer.crt
  key-file: peer.key
  trusted-ca-file: ca.crt
  client-cert-auth: true
  # Clients have certificates of the same CA, but must not act as members.
  allowed-cn: [${PEER}]
`;
}

function authority(address = ''): string {
  return isIP(address) === 6 ? `[${address}]` : address;
}

/** A host with its names and addresses, of which others use the first one. */
export interface CertifiedHost {
  readonly name: string;
  readonly addresses: readonly string[];
}
