// Converts the TLS flags to the certificates of listeners and of outgoing connections.

import { nodeTlsOptions, openTls } from '../../backends/index.ts';
import { type DaemonFlags, tlsProtocol } from '../../config/index.ts';
import { parseUnixUrl, withoutBrackets } from '../../lib/index.ts';
import type { DailyCheckDeps } from '../../lib/net/index.ts';
import {
  checkPeerIdentity,
  parseListenUrl,
  type RenewableTls,
  renewableTls,
  selfSignedCertificate,
  type TlsDeps,
} from '../../server/index.ts';
import type { PeerTls } from '../../store/transport/index.ts';
import { listensWithTls } from './listeners.ts';

/**
 * Loads the certificates for https:// client and metrics URLs; returns undefined if there is no such URL. With --auto-tls
 * and no --cert-file, a self-signed certificate is created in `directory`.
 * @throws `usage` if a file can't be used.
 */
export async function loadClientTls(
  flags: DaemonFlags,
  directory: string,
  deps: DailyCheckDeps,
): Promise<RenewableTls | undefined> {
  if (!listensWithTls(flags)) return undefined;
  const selfSigned = flags['cert-file'] === '' ? { directory, hosts: clientHosts(flags) } : undefined;
  return await loadListenerTls('client', flags, selfSigned, deps);
}

/** Loads the files that the flags of one kind of port name. `selfSigned` replaces the certificate and its key. */
async function loadListenerTls(
  kind: 'client' | 'peer',
  flags: DaemonFlags,
  selfSigned: { readonly directory: string; readonly hosts: readonly string[] } | undefined,
  deps: DailyCheckDeps,
): Promise<RenewableTls | undefined> {
  const prefix = kind === 'peer' ? 'peer-' : '';
  const years = flags['self-signed-cert-validity'];
  const keyPair = selfSigned
    ? await selfSignedCertificate(kind, selfSigned.directory, selfSigned.hosts, years, deps.clock)
    : { certFile: flags[`${prefix}cert-file`], keyFile: flags[`${prefix}key-file`] };
  const trustedCaFile = flags[`${prefix}trusted-ca-file`];
  const files = {
    ...keyPair,
    trustedCaFile,
    // As in etcd, a CA for clients means that they need a certificate.
    clientCertAuth: flags[`${prefix}client-cert-auth`] || trustedCaFile !== '',
    crlFile: flags[`${kind}-crl-file`],
    allowed: { commonNames: flags[`${kind}-cert-allowed-cn`], hosts: flags[`${kind}-cert-allowed-hostname`] },
    protocol: tlsProtocol(flags),
  };
  return await renewableTls(files, prefix, deps);
}

/** The names that clients may use for this daemon. */
function clientHosts(flags: DaemonFlags): readonly string[] {
  const listening = flags['listen-client-urls'].map((url) => parseListenUrl(url).host);
  const advertised = flags['advertise-client-urls']
    .filter((url) => URL.canParse(url))
    .map((url) => parseUnixUrl(url)?.host ?? withoutBrackets(new URL(url).hostname));
  return [...listening, ...advertised, 'localhost', '127.0.0.1'];
}

/**
 * Loads the certificates with which a proxy connects to the client URLs of members. As in etcd, these are its own
 * certificate and --trusted-ca-file or, if neither is set, the settings for peer URLs. With --auto-tls and no CA, it
 * accepts any certificate.
 */
export async function loadUpstreamTls(
  flags: DaemonFlags,
  peerTls: (() => Promise<PeerTls>) | undefined,
  deps: TlsDeps,
): Promise<(() => Promise<PeerTls>) | undefined> {
  const caFile = flags['trusted-ca-file'];
  const keyPair = clientCertificate(flags);
  if (caFile === '' && keyPair === undefined && !flags['auto-tls']) return peerTls;
  const files = {
    ...keyPair,
    ...(caFile === '' ? {} : { caFile }),
    ...(flags['auto-tls'] && caFile === '' ? { skipVerify: true } : {}),
  };
  const current = await openTls(files, deps, { cert: 'cert-file', key: 'key-file', ca: 'trusted-ca-file' });
  return async () => nodeTlsOptions(await current());
}

/** The certificate that this daemon presents as a client of client ports. */
export function clientCertificate(
  flags: DaemonFlags,
): { readonly certFile: string; readonly keyFile: string } | undefined {
  const prefix = flags['client-cert-file'] === '' ? '' : 'client-';
  const certFile = flags[`${prefix}cert-file`];
  return certFile === '' ? undefined : { certFile, keyFile: flags[`${prefix}key-file`] };
}

/** Each function returns the current certificates, which may have been renewed on disk. */
export interface PeerTlsProviders {
  readonly listening: RenewableTls;
  readonly connecting: () => Promise<PeerTls>;
}

/**
 * Loads the certificates for connections between members; returns undefined if none are configured. With --peer-auto-tls
 * and no --peer-cert-file, a self-signed certificate is created in `directory`.
 * @throws `usage` if a file can't be used.
 */
export async function loadPeerTls(
  flags: DaemonFlags,
  directory: string,
  deps: DailyCheckDeps,
): Promise<PeerTlsProviders | undefined> {
  const isSelfSigned = flags['peer-auto-tls'] && flags['peer-cert-file'] === '';
  const selfSigned = isSelfSigned ? { directory, hosts: peerHosts(flags) } : undefined;
  const listening = await loadListenerTls('peer', flags, selfSigned, deps);
  if (listening === undefined) return undefined;
  const peerClientCertificate = await loadPeerClientCertificate(flags, deps);
  return {
    listening,
    connecting: async () => {
      const tls = await listening();
      const { cert, key, ca, protocol } = tls;
      return {
        cert,
        key,
        ...(await peerClientCertificate?.()),
        ...(ca === undefined ? {} : { ca }),
        // A self-signed certificate can't be verified.
        rejectUnauthorized: !isSelfSigned,
        ...protocol,
        checkServerIdentity: (host, certificate) => checkPeerIdentity(host, certificate, tls),
      };
    },
  };
}

/** Loads --peer-client-cert-file; returns undefined if it isn't set. */
async function loadPeerClientCertificate(flags: DaemonFlags, deps: TlsDeps) {
  const certFile = flags['peer-client-cert-file'];
  if (certFile === '') return undefined;
  const names = { cert: 'peer-client-cert-file', key: 'peer-client-key-file', ca: 'peer-trusted-ca-file' };
  return await openTls({ certFile, keyFile: flags['peer-client-key-file'] }, deps, names);
}

function peerHosts(flags: DaemonFlags): readonly string[] {
  return [...flags['listen-peer-urls'], ...flags['initial-advertise-peer-urls']].map(
    (url) => parseListenUrl(url).host,
  );
}
