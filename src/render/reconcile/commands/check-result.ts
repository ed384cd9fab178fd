import type { Resource } from '../../confdir/index.ts';
import type { Reason } from '../../model/index.ts';

/** What a check says about a file, whether it has run before a swap or in the sandbox of a preview. */
export type CheckResult =
  /** `warnings` are those of the service that are new with the file, one in each line. */
  | { readonly result: 'passed'; readonly warnings?: string }
  | {
      readonly result: 'failed';
      readonly reason: Reason;
      /** The file for which the check has run. */
      readonly dest: string;
      /** The files that may have the error, if the command has read several. */
      readonly causes?: readonly Resource[];
      readonly missingProgram?: boolean;
    }
  | { readonly result: 'unchecked'; readonly why: WhyUnchecked; readonly detail: string };

/**
 * - `skipped`: the command couldn't run, or not to its end.
 * - `noSandbox`: the same, because this host allows no namespaces.
 * - `unread`: the command has succeeded without reading the file.
 * - `notIncluded`: the same, and the command was nginx's parse of its whole configuration.
 */
type WhyUnchecked = 'skipped' | 'noSandbox' | 'unread' | 'notIncluded';

/** The result of a check that --skip-missing-programs has left out. */
export function notInstalled(program: string): Extract<CheckResult, { result: 'unchecked' }> {
  return { result: 'unchecked', why: 'skipped', detail: `${program} is not installed` };
}
