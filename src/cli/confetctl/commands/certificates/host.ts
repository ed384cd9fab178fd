import { isIP } from 'node:net';
import { isLoopback, withBrackets } from '../../../../lib/index.ts';
import type { CertificateProfile } from './authority.ts';

/** A host with its names and addresses, of which the first is advertised. */
export interface CertificateHost {
  readonly name: string;
  readonly addresses: readonly string[];
}

/** The common name of the certificates that members present to each other. Clients' certificates have other names. */
const PEER_COMMON_NAME = 'confetd-peer';

/** Returns the certificates that a host needs, by file name without the extension. */
export function hostProfiles({
  name,
  addresses,
}: CertificateHost): Readonly<Record<string, CertificateProfile>> {
  return {
    server: { subject: name, hosts: addresses, usages: ['server'] },
    peer: { subject: PEER_COMMON_NAME, hosts: addresses, usages: ['server', 'client'] },
    client: { subject: name, usages: ['client'] },
  };
}

export function clientUrl(host: CertificateHost): string {
  return `https://${withBrackets(host.addresses[0] ?? '')}:2379`;
}

export function peerUrl(host: CertificateHost): string {
  return `https://${withBrackets(host.addresses[0] ?? '')}:2380`;
}

/** Builds a host's confetd.yml, which is also a valid configuration file for etcd. */
export function hostConfig(
  host: CertificateHost,
  members: readonly CertificateHost[],
  joinsCluster: boolean,
): string {
  // A name may resolve to an address that isn't on this host, such as that of a load balancer.
  const address = host.addresses.find((candidate) => isIP(candidate) !== 0) ?? '0.0.0.0';
  const bound = withBrackets(address);
  // Programs on the host need no certificate. Hosts with loopback addresses share a machine, so they would compete for this port.
  const local = address === '0.0.0.0' || isLoopback(address) ? '' : ',http://localhost:2379';
  return `name: ${JSON.stringify(host.name)}
listen-client-urls: https://${bound}:2379${local}
advertise-client-urls: ${clientUrl(host)}
listen-peer-urls: https://${bound}:2380
initial-advertise-peer-urls: ${peerUrl(host)}
initial-cluster: ${members.map((member) => `${member.name}=${peerUrl(member)}`).join(',')}
initial-cluster-state: ${joinsCluster ? 'existing' : 'new'}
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
  allowed-cn: [${PEER_COMMON_NAME}]
`;
}
