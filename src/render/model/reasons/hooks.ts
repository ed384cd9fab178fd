// What the reasons of a failed and a refused hook share.

import { plural } from '../../../lib/text/index.ts';
import type { Step } from '../../../proto/index.ts';
import { run, type Situation } from './entry.ts';

/** The changes that a hook has to get past before any other: one, or those of a batch. */
export interface HookChanges {
  /** The keys of the first few changes, ready to print. */
  readonly keys: readonly string[];
  readonly changes: number;
  readonly revision: number;
  readonly isBatch: boolean;
  /** Whether they have a value that `on_start` gives the hook again, and whether some come from `on_start`. */
  readonly returnsAtStart: boolean;
  readonly hasExistingKeys: boolean;
  readonly hasGap: boolean;
  /** The number of later changes. */
  readonly waiting: number;
}

/** Such as `/releases/shop of revision 3`. */
export function changesText({ keys, changes, revision, hasGap }: HookChanges): string {
  if (changes === 0) return `a gap up to revision ${revision}`;
  const list = [...new Set(keys), ...(changes > keys.length ? ['…'] : [])].join(', ');
  const text =
    changes === 1
      ? `${list} of revision ${revision}`
      : `${changes} changes up to revision ${revision} (${list})`;
  return hasGap ? `a gap and ${text}` : text;
}

export function stuckText(stuck: HookChanges): string {
  const { waiting } = stuck;
  const later = `, and ${plural(waiting, 'later change')} ${waiting === 1 ? 'waits' : 'wait'} behind it`;
  return changesText(stuck) + (waiting === 0 ? '' : later);
}

export function skipSteps(stuck: HookChanges, { dest }: Situation): readonly Step[] {
  const { changes, isBatch, returnsAtStart, hasExistingKeys } = stuck;
  if (changes === 0) return [run('To skip the notice of the gap', 'accept', dest)];
  // A retry of a batch has the correction too, which is enough for a command that only looks at the result.
  const text = isBatch
    ? "Correcting a key doesn't remove its earlier change from the batch"
    : "Correcting the key doesn't help, because the hook gets this change first";
  const afterwards =
    hasExistingKeys && changes > 1
      ? 'That skips the good keys too. For the hook to get them, correct or delete the key, and restart confetd'
      : 'A skipped value returns at each start, until you correct or delete its key';
  return [
    { text },
    run(changes === 1 ? 'To skip this change' : 'To skip these changes', 'accept', dest),
    ...(returnsAtStart ? [{ text: afterwards }] : []),
  ];
}
