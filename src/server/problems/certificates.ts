import { DAY_MS, EXPIRES_SOON_MS } from '../../lib/net/index.ts';
import type { Problem } from '../../proto/generated/render.ts';
import { problemOf } from './reasons.ts';

/** The latest look at a certificate of the daemon itself. */
export interface CertificateLook {
  /** Such as `--cert-file`. */
  readonly flag: string;
  /** When the certificate that is in use expires, in Unix milliseconds; undefined if that isn't known. */
  readonly expiresMs?: number | undefined;
  /** Why the files that are on disk now can't be used. */
  readonly failure?: string | undefined;
}

export function certificateProblems(looks: readonly CertificateLook[], nowMs: number): Problem[] {
  return looks.flatMap(({ flag, expiresMs = Number.POSITIVE_INFINITY, failure }) => {
    const problems = failure === undefined ? [] : [problemOf('TlsFilesUnusable', { detail: failure }, flag)];
    const remainingMs = expiresMs - nowMs;
    if (remainingMs < 0) problems.push(problemOf('TlsCertificateExpired', {}, flag));
    else if (remainingMs < EXPIRES_SOON_MS)
      problems.push(problemOf('TlsCertificateExpires', { days: Math.ceil(remainingMs / DAY_MS) }, flag));
    return problems;
  });
}
