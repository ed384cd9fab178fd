import { ownedBytes } from '../../lib/index.ts';
import type { FileVersions } from '../readiness.ts';
import type { FileChange, ServiceChange } from '../types.ts';
import type { ListedServer } from './types.ts';

/** A drain looks at its change right after it was applied, so few others come in between. */
const MAX_CHANGES = 64;
/** Beyond this size, only MIN_CHANGES are kept. */
const MAX_BYTES = 4 << 20;
const MIN_CHANGES = 4;

interface Entry {
  readonly since: number;
  readonly revision: number;
  readonly files: readonly FileChange[];
  readonly bytes: number;
  readonly isReload: boolean;
  readonly resolved: readonly ListedServer[];
}

/** What a load balancer had before its latest changes. Nothing is parsed until a drain or a strict wait asks, so a change isn't slowed. */
export class BalancerHistory {
  readonly #entries: Entry[] = [];

  /** `resolved` is `Analysis.resolvedServers`. */
  add(
    { files, revision = 0, since = revision, purpose }: ServiceChange,
    resolved: readonly ListedServer[] = [],
    isReload = false,
  ): void {
    if (purpose !== 'change') return;
    // Certificates are left out, so that no private key stays in memory for this.
    const replaced = files
      .filter(({ before, isNew, role }) => (before !== undefined || isNew === true) && role !== 'certificate')
      .map(({ dest, role, before }) => ({
        dest,
        role,
        before: before && ownedBytes(before),
        after: undefined,
      }));
    const bytes = replaced.reduce((sum, { before }) => sum + (before?.length ?? 0), 0);
    const entries = this.#entries;
    entries.push({ since, revision, files: replaced, bytes, resolved, isReload });
    const isTooLarge = (): boolean => entries.reduce((sum, entry) => sum + entry.bytes, 0) > MAX_BYTES;
    while (entries.length > MAX_CHANGES || (entries.length > MIN_CHANGES && isTooLarge())) entries.shift();
  }

  /** The versions of the files around the change of some revisions. Undefined if no such change is remembered. */
  around(since: number, last: number): FileVersions | undefined {
    const entries = this.#entries.filter(({ revision }) => revision >= since);
    const final = entries.find(({ revision }) => revision >= last) ?? entries.at(-1);
    if (final === undefined) return undefined;
    const isReload = entries.findLast(({ revision }) => revision === final.revision)?.isReload === true;
    return { before: this.before(since).files, after: this.before(final.revision + 1).files, isReload };
  }

  /** Like `around`, but undefined for a revision that has left the files as they were. */
  causedBy(cause: number): FileVersions | undefined {
    const isCause = this.#entries.some(({ since, revision }) => since <= cause && cause <= revision);
    return isCause ? this.around(cause, cause) : undefined;
  }

  /** The files as they were before a revision, and how host names were resolved from then on. Nothing without a revision. */
  before(since: number | undefined): Pick<Entry, 'files' | 'resolved'> {
    const entries = this.#entries.filter(({ revision }) => since !== undefined && revision >= since);
    // The oldest version of a file is set last, and so stays.
    const oldest = new Map(entries.toReversed().flatMap(({ files }) => files.map((one) => [one.dest, one])));
    return { files: [...oldest.values()], resolved: entries.flatMap(({ resolved }) => resolved) };
  }
}
