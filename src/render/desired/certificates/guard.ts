import type { Clock } from '../../../lib/io/index.ts';
import type { Resource } from '../../confdir/index.ts';
import { isPem, sha256 } from '../../disk/index.ts';
import type { FileRecord, Reason, Warning } from '../../model/index.ts';
import type { Sensitivity } from '../sensitive/sensitivity.ts';
import type { Pem, PemParser } from './pem.ts';
import { CLOCK_SKEW_MS, isKeyProblem, lostNames, problemsOf, reasonToKeep } from './problems.ts';

/** The number of parsed versions that are kept: the file in place and the desired one, also while both are replaced. */
const MAX_VERSIONS = 3;
const MAX_SHOWN_NAMES = 5;
/** A blocked file is evaluated at least this often, because a timer doesn't notice that the wall clock has been set. */
const MAX_RETRY_MS = 60_000;

export interface CertificateGuardDeps {
  readonly clock: Clock;
  readonly pemParser: PemParser;
  readonly sensitivity: Pick<Sensitivity, 'isSensitive' | 'outputRedactor'>;
  /** Whether the service's driver compares this certificate with the names that are served. */
  knowsServedNames(resource: Resource, content: Buffer): Promise<boolean>;
}

export interface CertificateVerdict {
  /** Why the file in place has to stay. */
  readonly reason: Reason | undefined;
  readonly problem: Warning | undefined;
  readonly lostNames: Warning | undefined;
}

/** Protects the certificate in one file from an unusable one. `problems.ts` decides; this class remembers what it needs. */
export class CertificateGuard {
  readonly #deps: CertificateGuardDeps;
  /** By digest, the least recently used first. */
  #parsed: readonly (readonly [string, Pem])[] = [];
  /**
   * The digest of a content that was blocked as not yet valid. It gets no allowance for clock skew, or it would be
   * installed five minutes before it becomes valid, although the file in place still works.
   */
  #early = '';
  /**
   * The warning about names that a new certificate lacks. After the swap, there is no old certificate to compare with,
   * so the warning is kept for as long as the content with that digest is the desired one.
   */
  #lost: { readonly digest: string; readonly warning: Warning } | undefined;

  constructor(deps: CertificateGuardDeps) {
    this.#deps = deps;
  }

  /** Whether a version of the file has been in PEM format. */
  get hasSeenPem(): boolean {
    return this.#parsed.length > 0;
  }

  /** Parses a version of the file, unless that has been done. */
  async parse(content: Buffer): Promise<Pem> {
    const digest = sha256(content);
    const known = this.#parsed.find(([other]) => other === digest)?.[1];
    const pem = known ?? (await this.#deps.pemParser.parse(content));
    const others = this.#parsed.filter(([other]) => other !== digest);
    this.#parsed = [...others, [digest, pem] as const].slice(-MAX_VERSIONS);
    return pem;
  }

  /** A file without a `service` only gets warnings, because confd would write it. */
  async check(
    resource: Resource,
    { acceptedContent }: FileRecord,
    content: Buffer,
    inPlace: Buffer | undefined,
  ): Promise<CertificateVerdict> {
    const digest = sha256(content);
    const pem = await this.parse(content);
    const old = isPem(inPlace) ? await this.parse(inPlace) : undefined;
    const nowMs = this.#deps.clock.wallMs();
    const problems = problemsOf(pem, nowMs, this.#early === digest ? 0 : CLOCK_SKEW_MS);
    const isGuarded = resource.service !== undefined && acceptedContent !== digest && old !== pem;
    const cause = isGuarded ? reasonToKeep(problems, old, nowMs) : undefined;
    if (cause !== undefined) {
      if (cause.kind === 'notYetValid') this.#early = digest;
      const reason: Reason = isKeyProblem(cause)
        ? { code: 'KeyUnusable', ...cause, digest }
        : { code: 'CertificateInvalid', ...cause, digest };
      return { reason, problem: undefined, lostNames: undefined };
    }
    const names = old === undefined ? [] : lostNames(old, pem);
    if (names.length > 0 && !(await this.#deps.knowsServedNames(resource, content)))
      this.#lost = { digest, warning: this.#warningOf(resource, names) };
    const [problem] = problems;
    return {
      reason: undefined,
      problem: problem && { code: 'CertificateProblem', ...problem },
      lostNames: this.#lost?.digest === digest ? this.#lost.warning : undefined,
    };
  }

  #warningOf(resource: Resource, names: readonly string[]): Warning {
    const { sensitivity } = this.#deps;
    const shown = names.slice(0, MAX_SHOWN_NAMES).join(', ') + (names.length > MAX_SHOWN_NAMES ? ', …' : '');
    const detail = sensitivity.isSensitive(resource) ? sensitivity.outputRedactor([resource])(shown) : shown;
    return { code: 'CertificateNamesLost', count: names.length, detail };
  }
}

/** The digest of the content that an operator would accept; undefined unless this guard has given the reason. */
export function refusedContent(reason: Reason | undefined): string | undefined {
  return reason?.code === 'CertificateInvalid' || reason?.code === 'KeyUnusable' ? reason.digest : undefined;
}

/** When a blocked file is evaluated again, because time alone may release it; undefined if it can't. */
export function retryDelayOf(reason: Reason, wallMs: number): number | undefined {
  if (reason.code !== 'CertificateInvalid') return undefined;
  // Time can end the other problems too: once the certificate in place has expired, there is no reason to keep it.
  return reason.kind === 'notYetValid'
    ? Math.max(1, Math.min(reason.atMs - wallMs, MAX_RETRY_MS))
    : MAX_RETRY_MS;
}
