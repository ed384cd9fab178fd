import { shellOperand } from '../../lib/text/index.js';
import type { Remedy } from '../api/files.js';
import type { Mark } from './marks.js';

/** What a button or a command does about a file that isn't in sync. */
export interface Solution {
  readonly what: Remedy;
  readonly label: string;
  /** It concerns all files of the host. */
  readonly isForAll: boolean;
}

/** Undefined if only a change on the host, or of the keys, helps. A file that is held says which command releases it. */
export function solutionFor(mark: Mark, reason: string): Solution | undefined {
  if (mark === 'bad') return { what: 'retry', label: 'Try again', isForAll: false };
  if (mark === 'hand') return { what: 'accept', label: 'Put the file back', isForAll: false };
  const [, command, isForAll] = /confetctl render (accept|resume)( ends it)?/.exec(reason) ?? [];
  if (command === 'accept') return { what: 'accept', label: 'Write it nevertheless', isForAll: false };
  if (command === 'resume') return { what: 'resume', label: 'Resume', isForAll: isForAll !== undefined };
  return undefined;
}

/** With more commands, the list would hide the rest of the page. */
const MAX_COMMANDS = 3;

/** The shell commands that apply a solution to files, on their host. Paths come from reports, which are untrusted. */
export function commandsFor({ what, isForAll }: Solution, dests: readonly string[]): readonly string[] {
  if (isForAll || (what === 'retry' && dests.length > 1)) return [`confetctl render ${what}`];
  // The status names the command for each file.
  if (dests.length > MAX_COMMANDS) return ['confetctl render status'];
  return dests.map((dest) => `confetctl render ${what} ${shellOperand(dest)}`);
}
