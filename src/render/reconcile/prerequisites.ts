import { basename, dirname } from 'node:path';
import { type Clock, withDeadline } from '../../lib/io/index.js';
import type { ManagedFile } from '../desired/index.js';
import type { RenderFiles } from '../disk/index.js';
import { byChangeset, destsOf, type Failure, type Reason, type Result } from '../model/index.js';
import type { Prerequisite } from '../service/index.js';
import type { Resolver } from '../template/index.js';
import type { Change } from './change.js';
import type { Pacing } from './pacing.js';

/** After this time a change is tried anyway, because a service in a container has other paths and names than confetd. */
const MAX_WAIT_MS = 3_600_000;
const LOOKUP_TIMEOUT_MS = 2_000;

export interface PrerequisiteDeps {
  readonly clock: Clock;
  readonly files: Pick<RenderFiles, 'version'>;
  readonly resolver: Resolver;
  readonly stopping: AbortSignal;
}

interface Wait {
  /** Identifies the changes of the whole changeset. */
  readonly digest: string;
  readonly reason: Reason;
  readonly missing: readonly Prerequisite[];
  readonly untilMs: number;
}

/**
 * The files and host names for lack of which changes of a reload group were rolled back. A retry looks for them first,
 * because the service can't be restarted while such a change is in place.
 */
export class Prerequisites {
  readonly #pacing: Pick<Pacing, 'retries'>;
  readonly #deps: PrerequisiteDeps;
  readonly #waits = new Map<ManagedFile, Wait>();

  constructor(pacing: Pick<Pacing, 'retries'>, deps: PrerequisiteDeps) {
    this.#pacing = pacing;
    this.#deps = deps;
  }

  /** Returns whether changes that were rolled back now wait for something. Of several changesets, none is known to need it. */
  async onFailed(
    changes: readonly Change[],
    { reason, cause, prerequisites = [] }: Failure,
  ): Promise<boolean> {
    if (cause === 'unknown' || byChangeset(changes).size !== 1) return false;
    // An error also names the file that it is in, which the rollback may have removed.
    const own = new Set(destsOf(changes));
    const named = prerequisites.filter((one) => !('path' in one && own.has(one.path)));
    // For a log file or a socket, only the directory has to exist.
    const directories = named.flatMap((one) => ('path' in one ? { path: dirname(one.path) } : []));
    const missing = await this.#missingOf([...named, ...directories]);
    if (missing.length === 0) return false;
    const untilMs = this.#deps.clock.monotonicMs() + MAX_WAIT_MS;
    const wait = { digest: digestOf(changes), reason, missing, untilMs };
    for (const { file } of changes) this.#waits.set(file, wait);
    return true;
  }

  delete(file: ManagedFile): void {
    this.#waits.delete(file);
  }

  /** Returns the results of the changes that would only fail again, and ends the waits of the others. */
  async check(changes: readonly Change[]): Promise<readonly Result[]> {
    if (this.#waits.size === 0) return [];
    await Promise.all([...byChangeset(changes).values()].map((own) => this.#recheck(own)));
    this.#endWaitsFor(changes.filter(({ file }) => !this.#waits.has(file)));
    return changes.flatMap(({ file, dest }): Result[] => {
      const wait = this.#waits.get(file);
      return wait === undefined ? [] : [{ dest, type: 'failed', reason: wait.reason }];
    });
  }

  /** Ends the wait of a changeset, unless it still lacks the same things. */
  async #recheck(changeset: readonly Change[]): Promise<void> {
    const wait = changeset[0] && this.#waits.get(changeset[0].file);
    const isWaiting =
      wait !== undefined &&
      wait.digest === digestOf(changeset) &&
      wait.untilMs > this.#deps.clock.monotonicMs() &&
      changeset.every(({ file, request }) => this.#waits.has(file) && request !== 'retry') &&
      (await this.#missingOf(wait.missing)).length === wait.missing.length;
    if (!isWaiting) for (const { file } of changeset) this.delete(file);
  }

  /** Ends the waits for files that are about to be written. Only the name counts: a service may see another directory. */
  #endWaitsFor(changes: readonly Change[]): void {
    const names = new Set(changes.map(({ dest }) => basename(dest)));
    for (const [file, { missing }] of this.#waits)
      if (missing.some((one) => 'path' in one && names.has(basename(one.path)))) this.delete(file);
  }

  async #missingOf(prerequisites: readonly Prerequisite[]): Promise<readonly Prerequisite[]> {
    // A lookup that fails would fail for the service too.
    const isMissing = await Promise.all(prerequisites.map((one) => this.#isMissing(one).catch(() => true)));
    return prerequisites.filter((_one, index) => isMissing[index]);
  }

  async #isMissing(prerequisite: Prerequisite): Promise<boolean> {
    const { clock, files, resolver, stopping } = this.#deps;
    if ('path' in prerequisite) {
      const { path } = prerequisite;
      // A managed file that has failed as well may be valid only together with the change, so both have to be tried.
      for (const { dests } of this.#pacing.retries.failed.values()) if (dests.includes(path)) return false;
      return (await files.version(path)) === 'missing';
    }
    const addresses = await withDeadline(clock, LOOKUP_TIMEOUT_MS, stopping, (signal) =>
      resolver.resolve({ type: 'address', host: prerequisite.host }, signal),
    );
    return Array.isArray(addresses) && addresses.length === 0;
  }
}

function digestOf(changes: readonly Change[]): string {
  return changes
    .map(({ digest }) => digest)
    .sort()
    .join();
}
