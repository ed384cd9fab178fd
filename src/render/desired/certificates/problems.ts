/** Decides whether a file's certificate or revocation list is usable, and may replace another. All functions are pure. */
import type { KeyObject } from 'node:crypto';
import { coversHost, type Validity, validityWithIssuers } from '../../../lib/net/index.ts';
import type { CertificateProblem, KeyProblem } from '../../model/index.ts';
import type { Certificate, Pem } from './pem.ts';

/** A certificate that becomes valid this soon counts as valid, because the clock of this host may be behind. */
export const CLOCK_SKEW_MS = 300_000;

export type PemProblem = CertificateProblem | KeyProblem;

/**
 * The certificate that a server would present; undefined if the file has none, or is a bundle of certificates to trust.
 * A single one always counts, because `openssl req -x509` marks its certificates as authorities.
 */
function leafOf({ certificates, key }: Pem): Certificate | undefined {
  const [first] = certificates;
  if (key !== undefined) return certificates.find(({ publicKey }) => isSameKey(publicKey, key)) ?? first;
  if (certificates.length === 1) return first;
  const [leaf, ...others] = certificates.filter((one) => !one.isAuthority && !one.isSelfIssued);
  return others.length === 0 && (leaf === first || leaf?.issuers.length !== 0) ? leaf : undefined;
}

/** When a file's certificate is valid; undefined if it has none. */
export function validityOf(pem: Pem): Validity | undefined {
  const leaf = leafOf(pem);
  if (leaf === undefined) return undefined;
  const issuers = pem.certificates.filter((_one, at) => leaf.issuers.includes(at));
  return validityWithIssuers(leaf, issuers);
}

/** What is wrong with a file at a time in Unix milliseconds, the worst first. */
export function problemsOf(pem: Pem, nowMs: number, skewMs = CLOCK_SKEW_MS): readonly PemProblem[] {
  const validity = validityOf(pem);
  if (validity === undefined) return listProblems(pem, nowMs);
  const { validFromMs, validToMs } = validity;
  const problems: (PemProblem | undefined)[] = [
    keyProblem(pem, pem),
    validToMs < nowMs ? { kind: 'expired', atMs: validToMs } : undefined,
    chainProblem(pem),
    validFromMs > nowMs + skewMs ? { kind: 'notYetValid', atMs: validFromMs } : undefined,
  ];
  return [...problems.filter((problem) => problem !== undefined), ...listProblems(pem, nowMs)];
}

/**
 * The problem of a new file because of which the one in place has to stay. `inPlace` is undefined if there is no such
 * file, or if it isn't in PEM format. A problem that it has too, or an outage that it causes already, is no such reason.
 */
export function reasonToKeep(
  problems: readonly PemProblem[],
  inPlace: Pem | undefined,
  nowMs: number,
): PemProblem | undefined {
  const known = inPlace === undefined ? [] : problemsOf(inPlace, nowMs).map(({ kind }) => kind);
  const isValid =
    inPlace !== undefined &&
    (leafOf(inPlace) !== undefined || inPlace.lists.length > 0) &&
    !known.includes('expired') &&
    !known.includes('notYetValid');
  return problems.find((problem) => !known.includes(problem.kind) && (isValid || isKeyProblem(problem)));
}

export function isKeyProblem(problem: PemProblem): problem is KeyProblem {
  return problem.kind === 'mismatch' || problem.kind === 'notFirst';
}

/**
 * Why the key in one file can't be used with the chain in another, or in the same. Undefined if either is unknown.
 * A service's own check may miss this: `nginx -t` of 1.31.1 accepts an RSA key with an ECDSA certificate.
 */
export function keyProblem({ certificates }: Pem, { key }: Pem): KeyProblem | undefined {
  if (key === undefined || certificates.length === 0) return undefined;
  const at = certificates.findIndex(({ publicKey }) => isSameKey(publicKey, key));
  return at === 0 ? undefined : { kind: at < 0 ? 'mismatch' : 'notFirst' };
}

/** The names for which the certificate in `before` is valid, and that in `after` isn't. */
export function lostNames(before: Pem, after: Pem): readonly string[] {
  const [old, next] = [leafOf(before), leafOf(after)];
  if (old === undefined || next === undefined) return [];
  // The common name of a CA is no host's. A server's self-signed certificate is often marked as a CA's, but lists hosts.
  if (old.isAuthority && !old.hasAlternativeHosts) return [];
  const kept = new Set(next.names);
  // A common name with a space, as in a client's certificate, is no host's either.
  return old.names.filter((name) => !name.includes(' ') && !coversHost(kept, name));
}

/**
 * A server rejects all clients of an issuer unless one of its revocation lists is valid. The server's own clock decides
 * that, so there is no allowance for skew.
 */
function listProblems({ lists }: Pem, nowMs: number): readonly CertificateProblem[] {
  const invalid = lists.filter(({ validFromMs, validToMs }) => validFromMs > nowMs || validToMs < nowMs);
  const covered = new Set(lists.filter((list) => !invalid.includes(list)).map(({ issuer }) => issuer));
  const list = invalid.find(({ issuer }) => !covered.has(issuer));
  if (list === undefined) return [];
  return list.validToMs < nowMs
    ? [{ kind: 'expired', atMs: list.validToMs, isOfList: true }]
    : [{ kind: 'notYetValid', atMs: list.validFromMs, isOfList: true }];
}

function chainProblem(pem: Pem): CertificateProblem | undefined {
  const { certificates } = pem;
  const leaf = leafOf(pem);
  if (leaf === undefined || leaf.isSelfIssued || certificates.length === 1) return undefined;
  if (leaf.issuers.length === 0) return { kind: 'otherIssuer' };
  const isMisplaced = ({ issuers, isSelfIssued }: Certificate, at: number): boolean =>
    !isSelfIssued && issuers.length > 0 && issuers.every((issuer) => issuer < at);
  return leaf !== certificates[0] || certificates.some(isMisplaced) ? { kind: 'order' } : undefined;
}

function isSameKey(a: KeyObject, b: KeyObject): boolean {
  // Comparing keys of different types leaves an error in OpenSSL's queue, which the next operation would throw.
  return a.asymmetricKeyType === b.asymmetricKeyType && a.equals(b);
}
