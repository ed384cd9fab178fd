import { X509Certificate } from 'node:crypto';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { isTlsUrl } from '../../lib/index.ts';
import type { MemberOptions } from '../../store/index.ts';
import { certificateRejection } from '../listener/certificate-policy.ts';
import type { ListenerTls } from '../listener/tls-files.ts';

/** Who can connect to a member that listens for peers on `urls`, given the TLS settings of both of its ports. */
export function peerListenerAccess(
  urls: readonly string[],
  peers: ListenerTls | undefined,
  clients: ListenerTls | undefined,
): MemberOptions['peerListener'] {
  if (urls.length === 0) return 'none';
  if (peers?.ca === undefined || !urls.every(isTlsUrl)) return 'open';
  const { commonNames = [], hosts = [] } = peers.allowed ?? {};
  // With one CA for both ports, only the names in the certificates tell members from clients.
  const admitsClients = clients?.ca?.equals(peers.ca) === true && commonNames.length + hosts.length === 0;
  return admitsClients ? 'open' : 'authenticated';
}

/** Checks the certificate of a peer that this member connects to, by the same rules as for incoming connections. */
export function checkPeerIdentity(
  host: string,
  certificate: PeerCertificate,
  tls: ListenerTls,
): Error | undefined {
  const rejection = certificateRejection(new X509Certificate(certificate.raw), tls, "the member's");
  return rejection === undefined ? checkServerIdentity(host, certificate) : new Error(rejection);
}
