/**
 * A service repeats all of its warnings each time that it parses its configuration. So the records of its files keep the
 * ones that are known, and each new one is shown with the files whose change has brought it.
 */
import { basename } from 'node:path';
import type { WarningSource } from '../../service/index.js';

/** A warning that a service still had when it last parsed its files. */
export interface KnownWarning {
  /** A digest that is the same in each run, and the number of times that the service prints the warning. */
  readonly id: string;
  readonly count: number;
  readonly source: WarningSource;
  /** The `ServiceSpec.id` of the service. */
  readonly service: string;
  /** Redacted. '' if no change by confetd has brought it: it is then only kept so that it isn't reported as new. */
  readonly text: string;
  /** The revision of the version of the file that has brought it. */
  readonly revision: number;
}

export interface FoundWarning extends Pick<KnownWarning, 'id' | 'count' | 'text'> {
  /** The file that it names, if any, and the words that it quotes. */
  readonly path: string | undefined;
  readonly quoted: readonly string[];
}

export interface ChangedFile {
  readonly dest: string;
  readonly content: Buffer | undefined;
}

export interface WarningsInput extends Pick<KnownWarning, 'source' | 'service' | 'revision'> {
  /** By destination. */
  readonly known: ReadonlyMap<string, readonly KnownWarning[]>;
  /** All warnings of this source, after the change. */
  readonly found: readonly FoundWarning[];
  /** Empty if confetd has changed nothing. */
  readonly changed: readonly ChangedFile[];
  /** A file that isn't being removed. It keeps the warnings that belong to no other. */
  readonly keeper: string;
  /** Whether `known` has all warnings from before the change. It doesn't at a service's first change. */
  readonly isKnownComplete: boolean;
}

/** The number of files that show one warning, and of the new warnings of one change that are shown. */
const MAX_FILES = 10;
export const MAX_NEW_WARNINGS = 20;

/** Returns the warnings of each file that has some, or had some before. */
export function updateWarnings(input: WarningsInput): ReadonlyMap<string, readonly KnownWarning[]> {
  const { known, found, changed, keeper, source, service, revision, isKnownComplete } = input;
  const next = new Map<string, KnownWarning[]>();
  const holders = new Map<string, Map<string, KnownWarning>>();
  for (const [dest, warnings] of known) {
    const own = warnings.filter((warning) => warning.service === service);
    next.set(
      dest,
      own.filter((warning) => warning.source !== source),
    );
    for (const warning of own.filter((one) => one.source === source))
      holders.set(warning.id, (holders.get(warning.id) ?? new Map()).set(dest, warning));
  }

  const contents = new Map(changed.map(({ dest, content }) => [dest, content]));
  const isRemoved = (dest: string): boolean => contents.has(dest) && contents.get(dest) === undefined;
  const written = changed.filter(({ content }) => content !== undefined);
  let shown = 0;
  for (const warning of found) {
    const { id, count, text } = warning;
    const before = [...(holders.get(id) ?? [])];
    const countBefore = before[0]?.[1].count ?? 0;
    // If the service prints it less often, the change has corrected one of its causes.
    const kept = before.filter(([dest]) => (count < countBefore ? !contents.has(dest) : !isRemoved(dest)));
    const stays = kept.length > 0 ? kept : before.filter(([dest]) => !isRemoved(dest));
    const files = new Map(stays.map(([dest, one]) => [dest, { ...one, count, text: one.text && text }]));
    const isElsewhere = warning.path !== undefined && filesNamedBy(warning, written).length === 0;
    const isNew = count > countBefore && changed.length > 0 && (isKnownComplete || !isElsewhere);
    const fresh = { id, count, source, service, revision };
    if (isNew && shown++ < MAX_NEW_WARNINGS)
      for (const { dest } of written.length > 0 ? causesOf(warning, written) : [{ dest: keeper }])
        files.set(dest, { ...fresh, text });
    if (files.size === 0) files.set(keeper, { ...fresh, text: '' });
    for (const [dest, one] of files) next.set(dest, [...(next.get(dest) ?? []), one]);
  }
  return next;
}

/** Those of the changed files that have most likely caused a new warning. */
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
