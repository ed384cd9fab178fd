import { isIP } from 'node:net';

/**
 * The host name for a TLS handshake. It is empty for an IP address, which must not be sent: the certificate is then
 * checked for the `host` of the connection.
 */
export function serverName(host: string): string {
  return isIP(host) === 0 ? host : '';
}
