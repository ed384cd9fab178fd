import { shellOperand } from '../../lib/text/index.js';
import type { FileAction } from '../api/render.js';
import type { Badge } from './badges.js';

/** The action that can fix a file that isn't in sync, offered as a button or as a command. */
export interface Remediation {
  readonly action: FileAction;
  readonly label: string;
  /** Whether the action applies to all files of the host. */
  readonly appliesToAll: boolean;
}

/**
 * Returns undefined if only a change to the host or the keys helps. A blocked (`held`) file's reason names the command
 * that unblocks it.
 */
export function findRemediation(badge: Badge, reason: string): Remediation | undefined {
  if (badge === 'failed') return { action: 'retry', label: 'Try again', appliesToAll: false };
  if (badge === 'edited') return { action: 'accept', label: 'Restore the file', appliesToAll: false };
  const [, command, appliesToAll] = /confetctl render (accept|resume)( ends it)?/.exec(reason) ?? [];
  if (command === 'accept') return { action: 'accept', label: 'Write anyway', appliesToAll: false };
  if (command === 'resume')
    return { action: 'resume', label: 'Resume', appliesToAll: appliesToAll !== undefined };
  return undefined;
}

/** With more commands, the list would hide the rest of the page. */
const MAX_COMMANDS = 3;

/**
 * Returns the shell commands that apply a remediation on the files' host. Paths are quoted, because reports are
 * untrusted.
 */
export function remediationCommands(
  { action, appliesToAll }: Remediation,
  dests: readonly string[],
): readonly string[] {
  if (appliesToAll || (action === 'retry' && dests.length > 1)) return [`confetctl render ${action}`];
  // `render status` prints the command for each file.
  if (dests.length > MAX_COMMANDS) return ['confetctl render status'];
  return dests.map((dest) => `confetctl render ${action} ${shellOperand(dest)}`);
}
