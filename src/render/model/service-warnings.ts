/**
 * A service repeats all of its warnings each time that it parses its configuration. These functions find the ones that a
 * change has brought, and the files that have caused them.
 */
import { basename } from 'node:path';
import type { WarningSource } from '../service/index.js';

/** A warning in the output of a check or of a reload. */
export interface FoundWarning {
  /** A digest that doesn't depend on the warning's line, and the number of times that the service prints the warning. */
  readonly id: string;
  readonly count: number;
  readonly text: string;
  /** The file that the warning names, if any, and the words that it quotes. */
  readonly path: string | undefined;
  readonly quoted: readonly string[];
}

/** A warning that the last change of a file has brought. Its text is redacted. */
export interface ShownWarning extends Pick<FoundWarning, 'id' | 'count' | 'text'> {
  readonly source: WarningSource;
  /** The `ServiceSpec.id` of the service. */
  readonly service: string;
  /** The revision of the change. */
  readonly revision: number;
}

/** How many times one output has each warning, by its `id`. */
export type WarningCounts = ReadonlyMap<string, number>;

export interface ChangedFile {
  readonly dest: string;
  readonly content: Buffer | undefined;
}

/** The number of files that show one warning, and of the new warnings of one change that are shown. */
const MAX_FILES = 10;
export const MAX_NEW_WARNINGS = 20;

/**
 * The warnings that the service prints more often than in its `previous` output. Without a previous output, a warning
 * counts as new unless it names a file that hasn't changed.
 */
export function newWarnings(
  found: readonly FoundWarning[],
  previous: WarningCounts | undefined,
  changed: readonly ChangedFile[],
): readonly FoundWarning[] {
  if (changed.length === 0) return [];
  const isNew = (warning: FoundWarning): boolean =>
    previous === undefined
      ? warning.path === undefined || filesNamedBy(warning, changed).length > 0
      : warning.count > (previous.get(warning.id) ?? 0);
  return found.filter(isNew).slice(0, MAX_NEW_WARNINGS);
}

/** The changed files that have most likely caused a new warning. */
export function causesOf<File extends ChangedFile>(
  warning: FoundWarning,
  changed: readonly File[],
): readonly File[] {
  const named = filesNamedBy(warning, changed);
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
