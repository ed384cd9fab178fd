// Describes what has happened to a hook as entries of the table of reasons, so that the log and the status agree.

import { printableLine, wellFormed } from '../../lib/text/index.js';
import { backendOf } from '../guards/index.js';
import type { HookLoop, Reason, Situation } from '../model/index.js';
import type { HookBlock, HookReport, HookRun } from './report.js';

const MAX_KEY_LENGTH = 200;

/** Only a daemon runs hooks. No step of a hook changes keys, because a rollback would be delivered to it as well. */
export function situationOf(name: string): Situation {
  return { dest: name, isDaemon: true };
}

export function reasonOfBlock(
  { kind, paths, origin, missing, count }: HookBlock,
  { minEntries = 0, subtrees, patterns }: HookReport['hook'],
): Reason {
  return kind === 'tooFew'
    ? { code: 'TooFewKeys', count, minimum: minEntries, keys: patterns ?? subtrees, missing }
    : { code: 'KeysMissing', kind, keys: paths, backend: backendOf(origin), missing };
}

export function failureOf({ result: { is, outcome: detail, exit, output } }: HookRun): Reason {
  if (is === 'refused') return { code: 'HookRefused', detail, output };
  return exit === undefined ? { code: 'HookFailed', detail, output } : { code: 'HookFailed', exit, output };
}

export function loopOf(key: string): HookLoop {
  return { code: 'HookLoop', keys: [shownKey(key)] };
}

export function shownKey(key: string): string {
  return printableLine(wellFormed(key.slice(0, MAX_KEY_LENGTH)));
}
