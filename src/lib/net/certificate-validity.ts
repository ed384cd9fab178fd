/** When a file with several certificates is valid: the chain of a server or a client, or a bundle of CAs to trust. */

import { X509Certificate } from 'node:crypto';
import { attempt } from '../attempt.ts';
import type { Clock } from '../io/clock.ts';

const PEM_BLOCK = /-----BEGIN ((?:TRUSTED )?CERTIFICATE)-----[^-]*-----END \1-----/g;

/** Unix milliseconds. */
export interface Validity {
  readonly validFromMs: number;
  readonly validToMs: number;
}

/** In the order of their file. */
export type Certificates = readonly [X509Certificate, ...X509Certificate[]];

/**
 * Parses one certificate in each turn of the event loop, because a system's bundle has more than a hundred. Skips those
 * that are malformed, and rejects if none remains.
 */
export async function readCertificates(content: Buffer, clock: Clock): Promise<Certificates> {
  const certificates: X509Certificate[] = [];
  for (const [block] of content.toString('latin1').matchAll(PEM_BLOCK)) {
    if (certificates.length > 0) await clock.yield();
    // No connection can depend on a certificate that is malformed.
    attempt(() => certificates.push(new X509Certificate(block)));
  }
  const [first = new X509Certificate(content), ...others] = certificates;
  return [first, ...others];
}

/**
 * When a certificate can be verified, given those in its file that have issued it. The other side has its own copy of a
 * root, and can often do without a cross-signed one. But it needs the first issuer.
 */
export function validityWithIssuers(
  leaf: Validity,
  issuers: readonly (Validity & { readonly isSelfIssued: boolean })[],
): Validity {
  const isNeeded = issuers.length > 0 && !issuers.some(({ isSelfIssued }) => isSelfIssued);
  const issuerEndMs = isNeeded ? Math.max(...issuers.map(({ validToMs }) => validToMs)) : leaf.validToMs;
  return { validFromMs: leaf.validFromMs, validToMs: Math.min(leaf.validToMs, issuerEndMs) };
}

/** When the first certificate of a chain can be verified. */
export function chainValidity([leaf, ...others]: Certificates): Validity {
  const issuers = others.filter((other) => vouchesFor(other, leaf));
  return validityWithIssuers(
    datesOf(leaf),
    issuers.map((issuer) => ({ ...datesOf(issuer), isSelfIssued: isSelfIssued(issuer) })),
  );
}

/**
 * When the CA of a bundle that is in use is valid, together with its issuers in the bundle. The CA in use is the one that
 * has issued `ownChain`: the others may be those of a rotation, or a system's roots that expired long ago. If there is no
 * such CA, it is unknown which one the other side needs, and the bundle is valid until its last CA expires.
 */
export function bundleValidity(bundle: Certificates, ownChain: Certificates): Validity {
  const inUse = bundle.filter((ca) => ownChain.some((own) => vouchesFor(ca, own)));
  const path = new Set<X509Certificate>();
  let next = lastToExpire(inUse) ?? lastToExpire(lowestCas(bundle)) ?? bundle[0];
  while (!path.has(next)) {
    const current = next;
    path.add(current);
    if (!isSelfIssued(current))
      next = lastToExpire(bundle.filter((ca) => ca !== current && vouchesFor(ca, current))) ?? current;
  }
  const dates = [...path].map(datesOf);
  return {
    validFromMs: Math.max(...dates.map(({ validFromMs }) => validFromMs)),
    validToMs: Math.min(...dates.map(({ validToMs }) => validToMs)),
  };
}

/** Omits the CAs that have issued another one in the bundle: a root is of no use without its intermediate CA. */
function lowestCas(bundle: Certificates): readonly X509Certificate[] {
  const issuers = new Set(bundle.filter((ca) => !isSelfIssued(ca)).map(({ issuer }) => issuer));
  return bundle.filter(({ subject }) => !issuers.has(subject));
}

function lastToExpire(certificates: readonly X509Certificate[]): X509Certificate | undefined {
  const ends = certificates.map((certificate) => datesOf(certificate).validToMs);
  return certificates[ends.indexOf(Math.max(...ends))];
}

/** Whether `ca` is that certificate, or has signed it. Names aren't enough: a new CA often has the name of the old one. */
function vouchesFor(ca: X509Certificate, certificate: X509Certificate): boolean {
  return ca.raw.equals(certificate.raw) || (certificate.checkIssued(ca) && certificate.verify(ca.publicKey));
}

function isSelfIssued({ subject, issuer }: X509Certificate): boolean {
  return subject === issuer;
}

function datesOf({ validFrom, validTo }: X509Certificate): Validity {
  return { validFromMs: Date.parse(validFrom), validToMs: Date.parse(validTo) };
}
