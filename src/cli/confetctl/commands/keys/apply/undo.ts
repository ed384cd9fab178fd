import { commonPrefixes } from '../../../../../lib/index.ts';
import { byteText, shellOperand, shellQuote } from '../../../../../lib/text/index.ts';
import { type ConnectionSettings, connectionFlags } from '../../../invocation/suggestions.ts';

/**
 * Explains how to restore keys to a revision, with one command, so that no host renders a part of the rollback. That
 * restores whole prefixes, so it names the longest one in each top-level directory: `/` would include unrelated keys.
 */
export function undoAdvice(
  keys: readonly Buffer[],
  revision: number,
  connection: ConnectionSettings,
): string {
  // The advice is often read in the log of a CI job, so it also repeats what that job's environment has set.
  const program = ['confetctl', ...connectionFlags(connection).map(shellQuote)].join(' ');
  const prefixes = commonPrefixes(keys.map(byteText)).map(shellOperand).join(' ');
  return `To undo the change, and any later one under the same prefixes:\n    ${program} rollback --revision ${revision} ${prefixes}`;
}
