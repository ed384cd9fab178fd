import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { messageOf, systemCode } from '../lib/index.js';
import type { Clock } from '../lib/io/index.js';
import { alternativeNames, serverName } from '../lib/node/index.js';
import type { TlsOptions } from './tls-options.js';

/** How long a server may take to refuse a client's certificate, which it does after its own part of the handshake. */
const PATIENCE_MS = 1_000;

/**
 * Finds out by a handshake why a TLS connection can't be made, because gRPC and HTTP clients only tell that it failed.
 * Undefined if neither side objects, or if the reason isn't TLS. `protocol` is the one that the client offers by ALPN.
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
    });
    const finish = (fault: string | undefined): void => {
      timer.cancel();
      socket.destroy();
      resolve(fault);
    };
    const timer = clock.schedule(PATIENCE_MS, () => finish(undefined));
    let connected = false;
    socket.once('connect', () => {
      connected = true;
    });
    socket.once('secureConnect', () => {
      const fault = tls.skipVerify === true ? undefined : serverFault(socket, name, tls);
      if (fault !== undefined) finish(fault);
    });
    // Errors may follow the first one.
    socket.on('error', (error) => finish(connected ? clientFault(error, tls, clock) : undefined));
    socket.once('close', () => finish(clientFault(undefined, tls, clock)));
  });
}

function serverFault(socket: TLSSocket, host: string, { names }: TlsOptions): string | undefined {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return undefined;
  const { validFrom, validTo, issuer } = certificate;
  const code = socket.authorized ? '' : String(socket.authorizationError);
  if (/CERT_HAS_EXPIRED/.test(code)) return `the server's certificate has expired (valid until ${validTo})`;
  if (/CERT_NOT_YET_VALID/.test(code))
    return `the server's certificate is not valid yet (valid from ${validFrom}): check the clocks of both hosts`;
  if (/SELF_SIGNED|UNABLE_TO_|SIGNATURE|INVALID_CA/.test(code)) {
    const remedy = names === undefined ? '' : `: ${names.ca} must contain its certificate`;
    return `the server's certificate is not signed by a trusted CA, but by ${oneLine(issuer)}${remedy}`;
  }
  if ((isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined)
    return undefined;
  return `the server's certificate is for ${alternativeNames(certificate) ?? 'no host'}, not for ${host}: use one of these names, or add ${host} to the certificate`;
}

/** Why the server has ended the handshake. */
function clientFault(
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
  return `the server refuses ${name}: it may not trust its CA, ${oneLine(issuer)}, or only accept other names; the server's log says why`;
}

/** `CN=a\nO=b` → `CN=a, O=b` */
function oneLine(name: string): string {
  return name.replaceAll('\n', ', ');
}
