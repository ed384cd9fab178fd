import { ConfetdError, messageOf } from '../../lib/index.ts';
import { describeUnanswered, type Unanswered } from '../../templates/index.ts';
import type { Resource } from '../confdir/index.ts';
import { type FileNow, sha256 } from '../disk/index.ts';
import type { FileVersion, Reason, Warning } from '../model/index.ts';
import type { Sensitivity } from './sensitive/sensitivity.ts';

export interface LookupGuardDeps {
  readonly sensitivity: Pick<Sensitivity, 'redactError'>;
}

interface Circumstances {
  /** The file at the destination, and the version that confetd has last applied. */
  readonly existing: FileNow | undefined;
  readonly applied: FileVersion | undefined;
  /** Whether the template has ended with an error. */
  readonly hasFailed: boolean;
  readonly strict: boolean;
}

/**
 * Keeps an outage of DNS from emptying the lists of one file. A name's last answer may replace a missing one. An empty
 * list, which is what confd renders, may do so only where there is no file to lose.
 */
export class LookupGuard {
  readonly #deps: LookupGuardDeps;
  /**
   * The lookups that have had no answer since this process created the file with empty lists for them. The file has
   * nothing to lose for these, so they don't keep it from following its keys.
   */
  #neverAnswered: readonly string[] = [];

  constructor(deps: LookupGuardDeps) {
    this.#deps = deps;
  }

  /** Must be called after each render. A `reason` means that the rendered text must not be used. */
  check(
    resource: Resource,
    unanswered: readonly Unanswered[],
    { existing, applied, hasFailed, strict }: Circumstances,
  ): { readonly reason?: Reason; readonly warning?: Warning } {
    const empty = unanswered.filter(({ hasLastAnswer }) => !hasLastAnswer);
    if (empty.length > 0 && existing !== undefined) {
      const isOwn = sha256(existing.content) === applied?.sha256;
      if (!isOwn || empty.some(({ id }) => !this.#neverAnswered.includes(id)))
        return this.#failure(resource, empty, 'the existing file is kept');
    }
    if (empty.length > 0 && hasFailed)
      return this.#failure(resource, empty, "the template can't be rendered");
    if (empty.length > 0 && strict)
      return this.#failure(resource, empty, '--strict accepts no empty list instead');
    this.#neverAnswered = empty.map(({ id }) => id);
    if (unanswered.length === 0) return {};
    const detail =
      empty.length > 0
        ? this.#describe(resource, empty, 'an empty list is used instead')
        : this.#describe(resource, unanswered, 'the last answer is used instead');
    return { warning: { code: 'LookupUnanswered', detail } };
  }

  #failure(resource: Resource, lookups: readonly Unanswered[], effect: string): { readonly reason: Reason } {
    return { reason: { code: 'TemplateFailed', detail: this.#describe(resource, lookups, effect) } };
  }

  /** The names are redacted for a sensitive file, because they may come from its values. */
  #describe(resource: Resource, lookups: readonly Unanswered[], effect: string): string {
    const message = `${resource.src}: ${describeUnanswered(lookups)}`;
    const error = new ConfetdError('template', message, { summary: `${resource.src}: no answer from DNS` });
    return `${messageOf(this.#deps.sensitivity.redactError(resource, error))}; ${effect}. Check the name servers in /etc/resolv.conf`;
  }
}
