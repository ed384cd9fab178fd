import { openTls } from '../../../render/backends/index.js';
import {
  identityError,
  type ListenerTls,
  parseListenUrl,
  renewableTls,
  selfSignedCertificate,
  type TlsDeps,
} from '../../../server/index.js';
import type { PeerTls } from '../../../store/transport/index.js';
import { requiresPeerCertificate } from '../../flags/client-tls-flags.js';
import type { DaemonFlags } from '../../flags/flags.js';
import { tlsProtocol } from '../../flags/tls-protocol.js';

export interface MemberTls {
  readonly listening: () => Promise<ListenerTls>;
  readonly connecting: () => Promise<PeerTls>;
}

/**
 * The certificates for connections between members; undefined if none are configured. With --peer-auto-tls and no
 * --peer-cert-file they are made in `directory`. Fails with `usage`.
 */
export async function peerTls(
  flags: DaemonFlags,
  directory: string,
  ports: TlsDeps,
): Promise<MemberTls | undefined> {
  const selfSigned = flags['peer-auto-tls'] && flags['peer-cert-file'] === '';
  const own = selfSigned
    ? await selfSignedCertificate(
        'peer',
        directory,
        peerHosts(flags),
        flags['self-signed-cert-validity'],
        ports.clock,
      )
    : { certFile: flags['peer-cert-file'], keyFile: flags['peer-key-file'] };
  const protocol = tlsProtocol(flags);
  const files = {
    ...own,
    trustedCaFile: flags['peer-trusted-ca-file'],
    clientCertAuth: requiresPeerCertificate(flags),
    crlFile: flags['peer-crl-file'],
    allowed: { commonNames: flags['peer-cert-allowed-cn'], hosts: flags['peer-cert-allowed-hostname'] },
    protocol,
  };
  const listening = await renewableTls(files, 'peer-', ports);
  if (listening === undefined) return undefined;
  const presented = await presentedToPeers(flags, ports);
  return {
    listening,
    connecting: async () => {
      const tls = await listening();
      const { cert, key, ca } = tls;
      return {
        cert,
        key,
        ...(await presented?.()),
        ...(ca === undefined ? {} : { ca }),
        // Nobody can verify a certificate that each member has made for itself.
        rejectUnauthorized: !selfSigned,
        ...protocol,
        checkServerIdentity: (host, certificate) => identityError(host, certificate, tls),
      };
    },
  };
}

/** --peer-client-cert-file, if it is set. */
async function presentedToPeers(flags: DaemonFlags, ports: TlsDeps) {
  const certFile = flags['peer-client-cert-file'];
  if (certFile === '') return undefined;
  const names = { cert: 'peer-client-cert-file', key: 'peer-client-key-file', ca: 'peer-trusted-ca-file' };
  return await openTls({ certFile, keyFile: flags['peer-client-key-file'] }, ports, names);
}

function peerHosts(flags: DaemonFlags): readonly string[] {
  return [...flags['listen-peer-urls'], ...flags['initial-advertise-peer-urls']].map(
    (url) => parseListenUrl(url).host,
  );
}
