/**
 * A service repeats all of its warnings each time that it parses its configuration. These functions find the ones that a
 * change has brought, and the files that have caused them.
 */
import { basename } from 'node:path';
import type { WarningSource } from '../../services/index.ts';
import type { Warning } from './reasons/table.ts';

/** A warning in the output of a check or of a reload. */
export interface FoundWarning {
  /**
   * The `ServiceWarning.kind`, if any, with a digest that doesn't depend on the warning's line; and the number of times
   * that the service prints the warning.
   */
  readonly id: string;
  readonly count: number;
  readonly text: string;
  /** The file that the warning names, if any, and the words that it quotes. */
  readonly path: string | undefined;
  readonly quoted: readonly string[];
  /** See `ServiceWarning`. */
  readonly isOwn: boolean;
  readonly dests?: readonly string[];
}

/** A warning that a change of a file has brought. Its text is redacted. */
export interface ShownWarning extends Pick<FoundWarning, 'id' | 'count' | 'text'> {
  readonly source: WarningSource;
  /** The `ServiceSpec.id` of the service. */
  readonly service: string;
  /** The revision of the change. */
  readonly revision: number;
  /** Digest of the content that the change has given the file. */
  readonly sha256: string;
  /** The keys of the change that may still be the cause. Empty if the keys aren't known, as in a one-shot run. */
  readonly keys: readonly CausingKey[];
}

/** Begins the `id` of a warning with `ServiceWarning.isEmptyBackend`. */
export const EMPTY_BACKEND = 'empty:';

export function isEmptyBackend({ id }: Pick<FoundWarning, 'id'>): boolean {
  return id.startsWith(EMPTY_BACKEND);
}

export function reasonOfWarning(
  warning: Pick<ShownWarning, 'id' | 'text' | 'revision' | 'source'>,
  service: string,
): Warning {
  const { id, text: output, revision: since, source } = warning;
  const isRemark = source === 'analysis' || id.startsWith('remark ');
  if (id.startsWith('lostName ')) return { code: 'ServedNameLost', detail: output };
  if (id.startsWith('newName ')) return { code: 'ServedNameUncovered', detail: output };
  return isEmptyBackend(warning)
    ? { code: 'LastServerRemoved', service, detail: output }
    : { code: 'ServiceWarning', service, output, since, ...(isRemark && { isRemark }) };
}

export interface CausingKey {
  readonly name: string;
  /** Digest of the value; '' if the change has deleted the key. */
  readonly sha256: string;
}

export type WarningCount = Pick<FoundWarning, 'id' | 'count'>;

/** How many times one output has each warning, by its `id`. */
export type WarningCounts = ReadonlyMap<string, number>;

export function countsOf(warnings: readonly WarningCount[]): WarningCounts {
  return new Map(warnings.map(({ id, count }) => [id, count]));
}

/** Whether a warning is about a served name that a certificate lacks. */
export function isOfName({ id }: Pick<FoundWarning, 'id'>): boolean {
  return id.startsWith('lostName ') || id.startsWith('newName ');
}

export interface ChangedFile {
  readonly dest: string;
  readonly content: Buffer | undefined;
}

/** The number of files that show one warning, and of the new warnings of one change that are shown. */
const MAX_FILES = 10;
export const MAX_NEW_WARNINGS = 20;

/**
 * The warnings that the service prints more often than in its `previous` output. Without a previous output, the service
 * may always have printed a warning, so only those count that name a changed file, and confetd's own.
 */
export function newWarnings(
  found: readonly FoundWarning[],
  previous: WarningCounts | undefined,
  changed: readonly ChangedFile[],
): readonly FoundWarning[] {
  if (changed.length === 0) return [];
  const isNew = (warning: FoundWarning): boolean =>
    previous === undefined
      ? warning.isOwn || filesNamedBy(warning, changed).length > 0
      : warning.count > (previous.get(warning.id) ?? 0);
  return found.filter(isNew).slice(0, MAX_NEW_WARNINGS);
}

/**
 * The warnings that a file keeps when it gets the content with the digest `sha256`. A warning ends with its cause: the
 * values of its keys, or if those aren't known, the whole content. `digestOf` returns the current digest of a key.
 * If the service has `printed` the warning for the new content too, the new values of its keys become the cause. A name
 * that a certificate lacks stays for as long as it does, also without keys.
 */
export function remainingWarnings(
  warnings: readonly ShownWarning[],
  sha256: string,
  digestOf: (name: string) => string,
  printed: readonly WarningCount[],
): readonly ShownWarning[] {
  return warnings.flatMap((warning) => {
    if (warning.sha256 === sha256) return warning;
    const isPrinted = printed.some(({ id }) => id === warning.id);
    const keys = isPrinted
      ? warning.keys.map(({ name }) => ({ name, sha256: digestOf(name) }))
      : warning.keys.filter((key) => key.sha256 === digestOf(key.name));
    return keys.length === 0 && !(isPrinted && isOfName(warning)) ? [] : { ...warning, keys };
  });
}

/**
 * Whether a change of the keys `names` may be the one that has brought a warning, or a repetition of it. A repeated
 * `apply --prune` can't name the keys that it has deleted before, so any change that has written nothing counts for those.
 */
export function mayHaveCaused(
  { keys }: ShownWarning,
  names: ReadonlySet<string> | undefined,
  hasWritten: boolean,
): boolean {
  if (names === undefined || keys.length === 0) return true;
  return keys.some(({ name, sha256 }) => names.has(name) || (sha256 === '' && !hasWritten));
}

/** The changed files that have most likely caused a new warning. */
export function causesOf<File extends ChangedFile>(
  warning: FoundWarning,
  changed: readonly File[],
): readonly File[] {
  const { dests } = warning;
  const named = dests ? changed.filter(({ dest }) => dests.includes(dest)) : filesNamedBy(warning, changed);
  const candidates = named.length > 0 ? named : changed;
  const quoted = candidates.filter(({ content }) => warning.quoted.some((word) => content?.includes(word)));
  return (quoted.length > 0 ? quoted : candidates).slice(0, MAX_FILES);
}

/** The service may name a link to a file, as in sites-enabled, or its copy in another directory. */
function filesNamedBy<File extends ChangedFile>(
  { path }: FoundWarning,
  files: readonly File[],
): readonly File[] {
  if (path === undefined) return [];
  const exact = files.filter(({ dest }) => dest === path);
  return exact.length > 0 ? exact : files.filter(({ dest }) => basename(dest) === basename(path));
}
