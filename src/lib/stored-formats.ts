import { ConfetdError } from './errors.ts';
import { HOOKS_FILE, SOURCE_FILE } from './store-history.ts';
import { fieldsOf } from './text/json.ts';

/** Says where the last run with a state directory has found its configuration. */
export const LAST_RUN_FILE = 'last-run';

/**
 * The newest version that this release reads of each JSON file with a fixed name in the state directory. Records and
 * journals have other names, and are checked when they are read.
 */
export const STATE_FILE_VERSIONS = {
  configuration: 1,
  'fingerprints.json': 1,
  [HOOKS_FILE]: 2,
  pauses: 1,
  'retained-keys': 1,
  [SOURCE_FILE]: 1,
  [LAST_RUN_FILE]: 1,
} as const;

export type StateFileName = keyof typeof STATE_FILE_VERSIONS;

/** The version of a parsed JSON file. A file that names none has the first version. */
export function versionOf(json: unknown): number {
  const { version } = fieldsOf(json);
  return typeof version === 'number' ? version : 1;
}

/**
 * Refuses stored data of a newer release. Call it before judging the content, which would seem damaged, and before any
 * write.
 *
 * @throws `data_dir` if `found` is higher than `supported`.
 */
export function refuseNewerFormat(subject: string, found: number, supported: number): void {
  if (found <= supported) return;
  throw new ConfetdError(
    'data_dir',
    `${subject} was written by a newer confetd (format ${found}, this one reads up to ${supported}): use that version or a later one`,
  );
}
