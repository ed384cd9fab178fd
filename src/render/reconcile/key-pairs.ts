/** Keeps certificates and their keys together when a reconcile chooses its batch. */

import type { Clock } from '../../lib/io/index.ts';
import type { Services } from '../../services/index.ts';
import {
  checkPairs,
  type ManagedFile,
  mayHavePairs,
  type PemParser,
  type Sensitivity,
} from '../desired/index.ts';
import type { RenderFiles } from '../disk/index.ts';
import type { EvaluatedFile, Reason, Result } from '../model/index.ts';
import type { Change } from './change.ts';
import type { GroupFiles } from './group-files.ts';
import { DisjointSets } from './rules/disjoint-sets.ts';

export interface KeyPairDeps {
  readonly clock: Clock;
  readonly files: RenderFiles;
  readonly services: Services;
  readonly pemParser: PemParser;
  readonly sensitivity: Sensitivity;
}

/** The certificates and keys of one reload group. */
export class KeyPairs {
  readonly #managedFiles: Pick<GroupFiles, 'get'>;
  readonly #deps: KeyPairDeps;
  /** The files in PEM format that are behind their keys, and so may be what another one lacks. */
  readonly #behind = new Set<ManagedFile>();

  constructor(managedFiles: Pick<GroupFiles, 'get'>, deps: KeyPairDeps) {
    this.#managedFiles = managedFiles;
    this.#deps = deps;
  }

  onResult(file: ManagedFile, result: Result): void {
    if (result.type === 'deferred') return;
    const isBehind = 'reason' in result && result.reason.code !== 'Paused';
    if (isBehind && file.certificates.hasSeenPem && file.resource.service?.driver !== undefined)
      this.#behind.add(file);
    else this.#behind.delete(file);
  }

  delete(file: ManagedFile): void {
    this.#behind.delete(file);
  }

  /**
   * The files to evaluate together with these. A new certificate is refused while its key is the old one, and has to be
   * tried again when the key arrives. A refused half (`KeyUnusable`) joins any change, since the configuration defines
   * the pairs. Other files that are behind join only a file that is in PEM format, or is new and so may be.
   */
  companionsOf(candidates: ReadonlySet<ManagedFile>): readonly ManagedFile[] {
    if (candidates.size === 0 || this.#behind.size === 0) return [];
    const mayBeHalf = [...candidates].some(
      ({ certificates, record }) => certificates.hasSeenPem || record.value.applied === undefined,
    );
    return [...this.#behind].filter(({ reason }) => mayBeHalf || reason?.code === 'KeyUnusable');
  }

  /**
   * Returns undefined if the changes have no certificate or key. Otherwise it fails those that would leave a pair
   * unusable, and makes one changeset of the halves that change together, so that no retry separates them.
   */
  check(
    evaluatedFiles: readonly EvaluatedFile<Change>[],
  ): Promise<readonly EvaluatedFile<Change>[]> | undefined {
    // A change whose `[[group]]` is blocked won't be applied, so it must not count as the other half of a pair.
    const blocked = new Set(
      evaluatedFiles.flatMap((evaluated) => ('reason' in evaluated ? evaluated.changeset : [])),
    );
    const changed = evaluatedFiles
      .flatMap((evaluated) =>
        evaluated.type === 'change' && !blocked.has(evaluated.changeset) ? evaluated : [],
      )
      .map(({ resource, desired, observed }) => ({
        resource,
        content: desired.content,
        attributes: observed.wanted,
      }));
    return mayHavePairs(changed) ? this.#check(evaluatedFiles, changed) : undefined;
  }

  async #check(
    evaluatedFiles: readonly EvaluatedFile<Change>[],
    changed: Parameters<typeof checkPairs>[0],
  ): Promise<readonly EvaluatedFile<Change>[]> {
    const { pemParser, sensitivity } = this.#deps;
    const parse = (path: string, content: Buffer) =>
      (this.#managedFiles.get(path)?.certificates ?? pemParser).parse(content);
    const { problems, together } = await checkPairs(changed, { ...this.#deps, parse });
    const byDest = new Map(evaluatedFiles.map(({ dest, changeset }) => [dest, changeset]));
    const changesets = new DisjointSets<string>();
    for (const [a, b] of together) changesets.merge(byDest.get(a) ?? a, byDest.get(b) ?? b);
    return evaluatedFiles.map((evaluated): EvaluatedFile<Change> => {
      const { dest } = evaluated;
      const [file, problem, changeset] = [
        this.#managedFiles.get(dest),
        problems.get(dest),
        changesets.rootOf(evaluated.changeset),
      ];
      file?.shareChangeset(changeset === evaluated.changeset ? undefined : changeset);
      evaluated.changeset = changeset;
      if (file === undefined || problem === undefined) return evaluated;
      // Any other path is a quotation of the service's configuration.
      const isQuoted = problem.other !== undefined && this.#managedFiles.get(problem.other) === undefined;
      const other = isQuoted ? sensitivity.outputRedactor([file.resource])(problem.other) : problem.other;
      const reason: Reason = { code: 'KeyUnusable', ...problem, other };
      return { dest, changeset, type: 'failed', reason };
    });
  }
}
