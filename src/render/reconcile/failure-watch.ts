import { hash } from 'node:crypto';
import { dirname, extname, join } from 'node:path';
import { type Clock, withDeadline } from '../../lib/io/index.ts';
import {
  errorLines,
  type FileChange,
  type Prerequisite,
  pathsIn,
  prerequisitesIn,
} from '../../services/index.ts';
import type { Resolver } from '../../templates/index.ts';
import type { ManagedFile } from '../desired/index.ts';
import { fingerprintOf, type ObserveDeps, readDestination } from '../disk/index.ts';
import { byChangeset, destsOf, isEdited } from '../model/index.ts';
import type { Batch, BatchFailure } from './batch.ts';
import type { GroupFiles } from './group-files.ts';
import type { GroupService } from './group-service.ts';
import type { Pacing } from './pacing.ts';

/** After this time a change is tried anyway, because a service in a container has other paths and names than confetd. */
const MAX_WAIT_MS = 3_600_000;
const LOOKUP_TIMEOUT_MS = 2_000;
/** Looks are due with one of the daemon's polls, so that they are at most a minute apart. */
const MAX_LOOK_INTERVAL_MS = 55_000;
/** Each attempt that is compared reads the configuration. They differ only in what the failed files themselves include. */
const MAX_COMPARED = 16;
const MAX_NAMED_PATHS = 8;

interface Deps {
  readonly managedFiles: GroupFiles;
  readonly service: Pick<GroupService, 'reloader'>;
  readonly pacing: Pick<Pacing, 'retries'>;
  readonly disk: ObserveDeps;
  readonly clock: Clock;
  readonly resolver: Resolver;
  readonly stopping: AbortSignal;
}

/** Files that have failed a check together, and the paths in its error. */
interface Attempt {
  readonly files: readonly FileChange[];
  readonly named: readonly string[];
}

/** What a changeset has shown when it failed alone. */
interface Finding {
  /** See `errorOf`; '' unless the previous files have passed. */
  readonly error: string;
  readonly missing: readonly Prerequisite[];
  readonly untilMs: number;
}

/**
 * Finds out whether the causes of a reload group's failures may have ended, without putting the files in place: whether
 * the rest of the configuration has changed, or a missing file or host name has appeared. `rules/retries.ts` decides what
 * follows from that. Calls must not overlap with a reconcile, and no method rejects.
 */
export class FailureWatch {
  readonly #deps: Deps;
  /**
   * By destination, the last attempt that has failed a check. `digest` identifies the rest of the configuration at that
   * time. If that changes, as when somebody adds a missing `upstream` by hand, the same files may pass.
   */
  readonly #attempts = new Map<string, Attempt & { readonly digest: string }>();
  /** By destination, for the changesets that have failed alone. Only then is the error known to be theirs. */
  readonly #findings = new Map<string, Finding>();
  /**
   * The last failure, and the next look. The pause between looks is the age of the failure, so it doubles each time, up
   * to {@link MAX_LOOK_INTERVAL_MS}.
   */
  #failedAtMs = 0;
  #lookAtMs = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get isDue(): boolean {
    return this.#deps.pacing.retries.failed.size > 0 && this.#lookAtMs <= this.#deps.clock.monotonicMs();
  }

  /** Whether a check has printed an error that one of the changes has already been found to cause. */
  isKnown({ changes }: Batch, { output = '' }: BatchFailure): boolean {
    const error = errorOf(output);
    return error !== '' && changes.some(({ dest }) => this.#findings.get(dest)?.error === error);
  }

  /** Must be called after the rollback. Returns whether the changes lack something that {@link look} will notice. */
  async onFailed({ changes, uses }: Batch, { reason, cause, output = '' }: BatchFailure): Promise<boolean> {
    // Nothing has judged the files, so there is no cause to look for.
    if (cause === 'none' || cause === 'environment') return false;
    const dests = destsOf(changes);
    this.#lookAtMs = this.#failedAtMs = this.#deps.clock.monotonicMs();
    for (const dest of dests) this.#attempts.delete(dest);
    if (reason.code === 'VerifyFailed' || reason.code === 'CheckFailed') {
      const files = changes.map(({ dest, resource: { role }, desired: { content } }) => ({
        dest,
        role,
        before: content,
        after: content,
      }));
      const named = errorLines(output).flatMap(pathsIn).slice(0, MAX_NAMED_PATHS);
      // `uses` is from before the check, so a file that has changed since isn't taken for one that the check has read.
      const attempt = { files, named, digest: await this.#digestOf({ files, named }, uses?.digests?.()) };
      for (const dest of dests) this.#attempts.set(dest, attempt);
    }
    // Of several changesets, none is known to be the cause.
    if (byChangeset(changes).size !== 1) return false;
    // An error also names the file that it is in. If that file is new, the rollback has removed it, and it must not be
    // taken for something that the change lacks.
    const needed = prerequisitesIn(cause === 'unknown' ? '' : output).filter(
      (one) => !('path' in one && dests.includes(one.path)),
    );
    // For a log file or a socket, only the directory has to exist.
    const directories = needed.flatMap((one) => ('path' in one ? { path: dirname(one.path) } : []));
    const missing = await this.#missingOf([...needed, ...directories]);
    const error = cause === 'content' ? errorOf(output) : '';
    const finding = { error, missing, untilMs: this.#failedAtMs + MAX_WAIT_MS };
    for (const dest of dests) this.#findings.set(dest, finding);
    return missing.length > 0;
  }

  /** Must be called at the end of a reconcile. Forgets the files that don't count as failed, or not with that content. */
  prune(): void {
    const failed = [...this.#deps.pacing.retries.failed.values()];
    const sizes = new Map(failed.flatMap(({ dests, batchSize }) => dests.map((dest) => [dest, batchSize])));
    for (const dest of this.#attempts.keys()) if (!sizes.has(dest)) this.#attempts.delete(dest);
    for (const dest of this.#findings.keys()) if (sizes.get(dest) !== 1) this.#findings.delete(dest);
  }

  /**
   * `supplied`: the files that have got something that they lacked, or have waited long enough. `outdated`: all files that
   * have failed a check, if the configuration has changed since one of them did.
   */
  async look(): Promise<Record<'supplied' | 'outdated', readonly ManagedFile[]>> {
    const { clock, managedFiles, service } = this.#deps;
    const nowMs = clock.monotonicMs();
    this.#lookAtMs = nowMs + Math.min(nowMs - this.#failedAtMs, MAX_LOOK_INTERVAL_MS);
    const supplied = await Promise.all(
      [...this.#findings].map(async ([dest, { missing, untilMs }]) => {
        const stillMissing = untilMs > nowMs ? await this.#missingOf(missing) : [];
        return stillMissing.length < missing.length ? (managedFiles.get(dest) ?? []) : [];
      }),
    );
    for (const attempt of [...new Set(this.#attempts.values())].slice(0, MAX_COMPARED)) {
      const uses = await service.reloader?.service.configuration?.findUses(attempt.files);
      if (attempt.digest === (await this.#digestOf(attempt, uses?.digests?.()))) continue;
      const outdated = [...this.#attempts.keys()].flatMap((dest) => managedFiles.get(dest) ?? []);
      return { supplied: supplied.flat(), outdated };
    }
    return { supplied: supplied.flat(), outdated: [] };
  }

  /**
   * Identifies the configuration apart from the files of an attempt. `read` is `FileUses.digests`. Other content from the
   * same template doesn't count, since the reconcile that applies it schedules the retry.
   */
  async #digestOf({ files, named }: Attempt, read: ReadonlyMap<string, string> | undefined): Promise<string> {
    const { managedFiles, disk } = this.#deps;
    const versions = new Map<string, string | undefined>();
    const rendered = new Set<string>();
    for (const { dest, record, destination } of managedFiles) {
      const [{ applied }, found] = [record.value, destination.disk];
      if (!applied?.sha256) continue;
      versions.set(
        dest,
        found !== undefined && isEdited(record.value, found) ? found.sha256 : applied.template,
      );
      rendered.add(applied.sha256);
    }
    const isOther = (path: string): boolean => managedFiles.get(path) === undefined && !versions.has(path);
    // The service may reach a managed file through a link.
    for (const [path, sha256] of read ?? [])
      if (isOther(path)) versions.set(path, rendered.has(sha256) ? 'rendered' : sha256);
    const versionOf = (path: string): Promise<string> => disk.files.version(path).catch(() => 'unknown');
    for (const path of named) if (isOther(path)) versions.set(path, await versionOf(path));
    // Another reload group may swap a neighbor and roll it back. If that counted, two such groups could make each other
    // retry for ever.
    for (const path of read === undefined ? await this.#likelyRead(files) : [])
      if (isOther(path))
        versions.set(
          path,
          await readDestination(path, disk.files).then(fingerprintOf, () => versionOf(path)),
        );
    for (const { dest } of files) versions.delete(dest);
    return hash('sha256', [...versions].map(String).sort().join('\n'));
  }

  /** For a service whose configuration confetd can't follow: its main file, and the neighbors of the files with their extension. */
  async #likelyRead(files: readonly FileChange[]): Promise<readonly string[]> {
    const spec = this.#deps.service.reloader?.spec;
    if (spec === undefined) return [];
    const extensions = new Set(files.map(({ dest }) => extname(dest)));
    const paths = spec.config === undefined ? [] : [spec.config];
    for (const directory of new Set(files.map(({ dest }) => dirname(dest))))
      for (const name of await this.#deps.disk.files.list(directory).catch(() => []))
        if (!name.startsWith('.') && extensions.has(extname(name))) paths.push(join(directory, name));
    return paths;
  }

  async #missingOf(prerequisites: readonly Prerequisite[]): Promise<readonly Prerequisite[]> {
    // A lookup that fails would fail for the service too.
    const isMissing = await Promise.all(prerequisites.map((one) => this.#isMissing(one).catch(() => true)));
    return prerequisites.filter((_one, index) => isMissing[index]);
  }

  async #isMissing(prerequisite: Prerequisite): Promise<boolean> {
    const { clock, disk, resolver, stopping } = this.#deps;
    if ('path' in prerequisite) return (await disk.files.version(prerequisite.path)) === 'missing';
    const addresses = await withDeadline(clock, LOOKUP_TIMEOUT_MS, stopping, (signal) =>
      resolver.resolve({ type: 'address', host: prerequisite.host }, signal),
    );
    return Array.isArray(addresses) && addresses.length === 0;
  }
}

/** The errors that name a file, without times and process IDs. Others may be the same whatever has gone wrong. */
function errorOf(output: string): string {
  return errorLines(output)
    .filter((line) => pathsIn(line).length > 0)
    .join('\n')
    .replace(/\d+/g, '');
}
