// Describes what has happened to a hook as entries of the table of reasons, so that the log and the status agree.

import { printableLine, wellFormed } from '../../lib/text/index.ts';
import { backendOf, entryName } from '../key-loss/index.ts';
import type { HookChanges, HookLoop, Reason, Situation } from '../model/index.ts';
import type { HookInput } from './input.ts';
import type { HookBlock, HookReport, HookRun, HookState } from './report.ts';

const MAX_KEY_LENGTH = 200;
const MAX_NAMED_CHANGES = 3;

/**
 * The context for the advice about a hook. Only a daemon runs hooks. Unlike for a file, the advice never suggests
 * undoing a change of keys, because the hook would get the rollback as one more change, behind the one that it is stuck
 * on.
 */
export function situationOf(name: string): Situation {
  return { dest: name, isDaemon: true };
}

export function reasonOfBlock(
  { kind, origin, missing, count }: HookBlock,
  { minEntries = 0, subtrees, patterns }: HookReport['hook'],
): Reason {
  return kind === 'tooFew'
    ? { code: 'TooFewKeys', count, minimum: minEntries, keys: patterns ?? subtrees, missing }
    : { code: 'KeysMissing', kind, keys: subtrees.map(entryName), backend: backendOf(origin), missing };
}

/** `backlog` is the number of all undelivered changes, including these. */
export function changesOf(
  { batch, onStart }: HookReport['hook'],
  { events, count, revision, gap }: HookInput,
  backlog: number,
): HookChanges {
  return {
    keys: events.slice(0, MAX_NAMED_CHANGES).map(({ key }) => shownKey(key)),
    changes: count,
    revision: (count === 1 && events[0]?.modRevision) || revision,
    isBatch: batch,
    returnsAtStart: onStart === 'run' && events.some(({ type }) => type === 'put'),
    hasExistingKeys: events.some(({ change }) => change === 'existing'),
    hasGap: gap !== undefined,
    waiting: backlog - count,
  };
}

export function failureOf(
  { result: { is, outcome: detail, exit, output } }: HookRun,
  stuck: HookChanges,
): Reason {
  if (is === 'refused') return { code: 'HookRefused', ...stuck, detail, output };
  return { code: 'HookFailed', ...stuck, output, ...(exit === undefined ? { detail } : { exit }) };
}

export function exhaustionOf({ run, stuck, runs }: Extract<HookState, { is: 'Exhausted' }>): Reason {
  const { outcome: detail = '', output = '' } = run?.result ?? {};
  return { code: 'HookRefused', ...stuck, runs, detail, output };
}

export function loopOf(key: string): HookLoop {
  return { code: 'HookLoop', keys: [shownKey(key)] };
}

export function shownKey(key: string): string {
  return printableLine(wellFormed(key.slice(0, MAX_KEY_LENGTH)));
}
