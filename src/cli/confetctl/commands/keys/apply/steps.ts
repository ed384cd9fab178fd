// The steps that apply one list of keys, whether it is a file or comes from a source that is followed.

import { plural } from '../../../../../lib/text/index.ts';
import { progressBar } from '../../../../progress.ts';
import { DISABLED, type Proposal } from '../../../change/review.ts';
import type { Invocation } from '../../../invocation/command.ts';
import { dataRangesUnder, explainPrefixDenial } from '../../../keys/bulk.ts';
import { type KeyOwner, type Plan, planChanges } from '../../../keys/plan.ts';
import {
  explainLimit,
  type Transactions,
  tooLargeToCheck,
  toTransactions,
  transactionLimits,
  type WriteDeps,
  write,
} from '../../../keys/write.ts';
import type { ApplyFlags } from './flags.ts';

const SMALLER_COMMITS = 'deploy several smaller commits, since only changed keys and templates count';

export function limitsOf({ globals }: Invocation, flags: ApplyFlags) {
  return transactionLimits(flags['max-txn-ops'], globals['max-request-bytes']);
}

export async function planList(
  invocation: Invocation,
  flags: ApplyFlags,
  desired: ReadonlyMap<string, string>,
  owner?: KeyOwner,
): Promise<Plan> {
  const limits = limitsOf(invocation, flags);
  const client = await invocation.client();
  const pruned = flags.prune ? dataRangesUnder(flags.prefix) : [];
  return await planChanges(client, desired, pruned, limits, owner).catch((error: unknown) => {
    throw flags.prune ? explainPrefixDenial(flags.prefix, error) : explainLimit(error);
  });
}

/** Returns what to review, and the transactions that write it. Fails if the changes are too large. */
export function proposePlan(invocation: Invocation, flags: ApplyFlags, plan: Plan): Proposal & Transactions {
  const limits = limitsOf(invocation, flags);
  const transactions = toTransactions(
    plan,
    limits,
    flags.batches,
    [],
    flags['template-set'] ? SMALLER_COMMITS : undefined,
  );
  return {
    ...transactions,
    changes: plan.changes,
    skipped: flags.check ? tooLargeToCheck(plan.changes, limits.maxBytes) : DISABLED,
    warning: transactions.writes.length > 1 ? notAtomicWarning(transactions) : undefined,
  };
}

export function notAtomicWarning({ writes }: Transactions): string {
  return `warning: ${writes.length} transactions are not atomic: hosts may render the states between them\n`;
}

export async function writeWithProgress(
  invocation: Invocation,
  client: WriteDeps['client'],
  transactions: Transactions,
  total: number,
  undo: WriteDeps['undo'],
): Promise<readonly number[]> {
  const progress = invocation.progress();
  let written = 0;
  progress.show(() => `${progressBar(written / total)} ${written} of ${plural(total, 'key')} written`);
  const onWritten = (count: number): void => {
    written = count;
  };
  return await write({ client, onWritten, undo }, transactions).finally(() => progress.done());
}

export function countsText({ changes, unchanged }: Plan, unchangedCount = unchanged.length): string {
  const deleted = changes.filter(({ value }) => value === undefined).length;
  const added = changes.filter(({ before }) => before === undefined).length;
  return `${added} added, ${changes.length - added - deleted} changed, ${deleted} deleted, ${unchangedCount} unchanged`;
}
