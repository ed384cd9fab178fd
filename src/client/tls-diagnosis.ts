import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { messageOf, systemCode } from '../lib/index.ts';
import type { Clock } from '../lib/io/index.ts';
import { alternativeNames, hostCaOption, serverName } from '../lib/net/index.ts';
import type { TlsOptions } from './tls-options.ts';

/** Time to wait for a rejection of the client's certificate, which in TLS 1.3 arrives after the handshake. */
const HANDSHAKE_TIMEOUT_MS = 1_000;

/**
 * Performs a TLS handshake to explain why a connection failed, because gRPC and HTTP clients report no useful reason.
 * Resolves with a message for the user, or with undefined if the handshake succeeds or the cause isn't TLS; never rejects.
 * `protocol` is offered by ALPN.
 */
export function diagnoseTlsFailure(
  { host, port }: { readonly host: string; readonly port: number },
  tls: TlsOptions,
  clock: Clock,
  protocol: 'h2' | 'http/1.1' = 'h2',
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const { ca, cert, key, serverName: name = host } = tls;
    const socket = connect({
      host,
      port,
      servername: serverName(name),
      ALPNProtocols: [protocol],
      // The certificate is examined below. No data is sent.
      rejectUnauthorized: false,
      ...(ca && { ca }),
      ...(cert && { cert }),
      ...(key && { key }),
      ...hostCaOption(tls),
    });
    const finish = (diagnosis: string | undefined): void => {
      timer.cancel();
      socket.destroy();
      resolve(diagnosis);
    };
    const timer = clock.schedule(HANDSHAKE_TIMEOUT_MS, () => finish(undefined));
    let connected = false;
    socket.once('connect', () => {
      connected = true;
    });
    socket.once('secureConnect', () => {
      const diagnosis = tls.skipVerify === true ? undefined : diagnoseServerCertificate(socket, name, tls);
      if (diagnosis !== undefined) finish(diagnosis);
    });
    // The listener stays attached, because the socket may emit more than one error.
    socket.on('error', (error) =>
      finish(connected ? diagnoseAbortedHandshake(error, tls, clock) : undefined),
    );
    socket.once('close', () => finish(diagnoseAbortedHandshake(undefined, tls, clock)));
  });
}

function diagnoseServerCertificate(
  socket: TLSSocket,
  host: string,
  { names }: TlsOptions,
): string | undefined {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return undefined;
  const { validFrom, validTo, issuer } = certificate;
  const code = socket.authorized ? '' : String(socket.authorizationError);
  if (/CERT_HAS_EXPIRED/.test(code)) return `the server's certificate has expired (valid until ${validTo})`;
  if (/CERT_NOT_YET_VALID/.test(code))
    return `the server's certificate is not valid yet (valid from ${validFrom}): check the clocks of both hosts`;
  if (/SELF_SIGNED|UNABLE_TO_|SIGNATURE|INVALID_CA/.test(code)) {
    const remedy = names === undefined ? '' : `: ${names.ca} must contain its certificate`;
    return `the server's certificate is not signed by a trusted CA, but by ${formatDistinguishedName(issuer)}${remedy}`;
  }
  if ((isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined)
    return undefined;
  return `the server's certificate is for ${alternativeNames(certificate) ?? 'no host'}, not for ${host}: use one of these names, or add ${host} to the certificate`;
}

/** Explains why the server aborted the handshake. */
function diagnoseAbortedHandshake(
  error: Error | undefined,
  { cert, names }: TlsOptions,
  clock: Clock,
): string | undefined {
  const reason = `${systemCode(error) ?? ''} ${messageOf(error)}`;
  if (/wrong[ _]version|packet length too long/i.test(reason))
    return 'the server does not use TLS: should the endpoint be http:// instead of https://?';
  if (/protocol[ _]version|no[ _](protocols|shared)/i.test(reason))
    return 'the server accepts only other TLS versions or cipher suites';
  const name = names?.cert ?? 'the client certificate';
  if (cert === undefined) {
    return /certificate[ _]required|handshake[ _]failure|bad[ _]certificate/i.test(reason)
      ? `the server requires a client certificate${names === undefined ? '' : `: set ${name} and its key`}`
      : undefined;
  }
  const { validFrom, validTo, issuer } = new X509Certificate(cert);
  if (Date.parse(validTo) < clock.wallMs()) return `${name} has expired (valid until ${validTo}): renew it`;
  if (Date.parse(validFrom) > clock.wallMs()) return `${name} is not valid yet (valid from ${validFrom})`;
  return `the server rejects ${name}: it may not trust its CA, ${formatDistinguishedName(issuer)}, or only accept other names; the server's log says why`;
}

/** Converts Node's format, `CN=a\nO=b`, to `CN=a, O=b`. */
function formatDistinguishedName(name: string): string {
  return name.replaceAll('\n', ', ');
}
