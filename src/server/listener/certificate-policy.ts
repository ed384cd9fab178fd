import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { alternativeNames } from '../../lib/net/index.ts';
import { revokedSerial } from './revocation.ts';
import type { AllowedNames, ListenerTls } from './tls-files.ts';

/**
 * Checks a certificate that the trusted CA has signed against the revocation list and the allowed names. Returns why it
 * is rejected, or undefined. `owner` begins the message, as in "the client's".
 */
export function certificateRejection(
  certificate: X509Certificate | undefined,
  { revoked, allowed }: Pick<ListenerTls, 'revoked' | 'allowed'>,
  owner: string,
): string | undefined {
  const { commonNames, hosts } = allowed ?? { commonNames: [], hosts: [] };
  const isRestricted = commonNames.length + hosts.length > 0;
  if (certificate === undefined)
    return isRestricted || revoked !== undefined ? `${owner} certificate is not known` : undefined;
  const serial = revoked && revokedSerial(certificate, revoked);
  if (serial !== undefined) return `${owner} certificate ${serial} is revoked`;
  if (!isRestricted || isAllowed(certificate, { commonNames, hosts })) return undefined;
  const expected = [...commonNames.map((name) => `CN ${name}`), ...hosts].join(' or ');
  const names = [certificate.subject, alternativeNames(certificate)].filter((text) => text !== undefined);
  return `${owner} certificate is for ${names.join(', ').replaceAll('\n', ', ')}, but only ${expected} is allowed`;
}

function isAllowed(certificate: X509Certificate, { commonNames, hosts }: AllowedNames): boolean {
  return (
    commonNames.includes(commonName(certificate)) ||
    hosts.some(
      (host) =>
        (isIP(host) === 0 ? certificate.checkHost(host, { subject: 'never' }) : certificate.checkIP(host)) !==
        undefined,
    )
  );
}

function commonName(certificate: X509Certificate): string {
  // Node.js reports no subject if it is malformed.
  return String(certificate.toLegacyObject().subject?.CN ?? '');
}
