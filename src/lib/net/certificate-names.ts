import type { X509Certificate } from 'node:crypto';
import { alternativeNames } from './pem.ts';

/** A certificate's host names in lower case, and its IP addresses. Without any, its common name. */
export function hostNamesOf(certificate: X509Certificate): readonly string[] {
  const names = alternativeHostsOf(certificate);
  // Contrary to its type, `subject` is undefined if it is empty.
  const common = /^CN=(.+)$/m.exec(String(certificate.subject))?.slice(1) ?? [];
  return (names.length > 0 ? names : common).map((name) => name.toLowerCase());
}

/** The host names and IP addresses among a certificate's subject alternative names. */
export function alternativeHostsOf(certificate: X509Certificate): readonly string[] {
  const names = (alternativeNames(certificate) ?? '').matchAll(/(?:^|, )(?:DNS|IP Address):([^,]+)/g);
  return [...names].map(([, name = '']) => name);
}

/** Whether a certificate with these names is valid for a host. A wildcard stands for one label. */
export function coversHost(names: ReadonlySet<string>, host: string): boolean {
  return names.has(host) || names.has(host.replace(/^[^.]+\./, '*.'));
}
