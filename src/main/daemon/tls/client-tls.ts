import { nodeTlsOptions, openTls } from '../../../render/backends/index.js';
import {
  type ListenerTls,
  parseListenUrl,
  renewableTls,
  selfSignedCertificate,
  type TlsDeps,
} from '../../../server/index.js';
import type { PeerTls } from '../../../store/transport/index.js';
import type { DaemonFlags } from '../../flags/flags.js';
import { tlsProtocol } from '../../flags/tls-protocol.js';

/**
 * The certificates for https:// URLs for clients and metrics; undefined if there is no such URL. With --auto-tls and no
 * --cert-file they are made in `directory`. Fails with `usage`.
 */
export async function clientTls(
  flags: DaemonFlags,
  directory: string,
  ports: TlsDeps,
): Promise<(() => Promise<ListenerTls>) | undefined> {
  if (![...flags['listen-client-urls'], ...flags['listen-metrics-urls']].some(isSecure)) return undefined;
  const trustedCaFile = flags['trusted-ca-file'];
  const own =
    flags['cert-file'] === ''
      ? await selfSignedCertificate(
          'client',
          directory,
          hostsOf(flags),
          flags['self-signed-cert-validity'],
          ports.clock,
        )
      : { certFile: flags['cert-file'], keyFile: flags['key-file'] };
  const files = {
    ...own,
    trustedCaFile,
    // As in etcd, a CA for clients means that they need a certificate.
    clientCertAuth: flags['client-cert-auth'] || trustedCaFile !== '',
    crlFile: flags['client-crl-file'],
    allowed: {
      commonNames: flags['client-cert-allowed-cn'],
      hosts: flags['client-cert-allowed-hostname'],
    },
    protocol: tlsProtocol(flags),
  };
  return await renewableTls(files, '', ports);
}

function isSecure(url: string): boolean {
  return url.startsWith('https://');
}

/** The names that clients may use for this daemon. */
function hostsOf(flags: DaemonFlags): readonly string[] {
  const listening = flags['listen-client-urls'].map((url) => parseListenUrl(url).host);
  const advertised = flags['advertise-client-urls']
    .filter((url) => URL.canParse(url))
    .map((url) => new URL(url).hostname.replace(/^\[|\]$/g, ''));
  return [...listening, ...advertised, 'localhost', '127.0.0.1'];
}

/**
 * How a proxy connects to the client URLs of members. As in etcd, it uses its own certificate and --trusted-ca-file, or
 * if neither is set, the settings for peer URLs; with --auto-tls and no CA it accepts any certificate.
 */
export async function memberTls(
  flags: DaemonFlags,
  peerTls: (() => Promise<PeerTls>) | undefined,
  ports: TlsDeps,
): Promise<(() => Promise<PeerTls>) | undefined> {
  const caFile = flags['trusted-ca-file'];
  const own = ownCertificate(flags);
  if (caFile === '' && own === undefined && !flags['auto-tls']) return peerTls;
  const files = {
    ...own,
    ...(caFile === '' ? {} : { caFile }),
    ...(flags['auto-tls'] && caFile === '' ? { skipVerify: true } : {}),
  };
  const latest = await openTls(files, ports, { cert: 'cert-file', key: 'key-file', ca: 'trusted-ca-file' });
  return async () => nodeTlsOptions(await latest());
}

/** The client URL for programs on this host: without TLS if there is one. */
export function localUrl(flags: DaemonFlags): string {
  const urls = flags['listen-client-urls'];
  return urls.find((url) => url.startsWith('http://')) ?? urls[0] ?? '';
}

/** The certificate that this daemon presents as a client of client ports. */
export function ownCertificate(
  flags: DaemonFlags,
): { readonly certFile: string; readonly keyFile: string } | undefined {
  const prefix = flags['client-cert-file'] === '' ? '' : 'client-';
  const certFile = flags[`${prefix}cert-file`];
  return certFile === '' ? undefined : { certFile, keyFile: flags[`${prefix}key-file`] };
}
