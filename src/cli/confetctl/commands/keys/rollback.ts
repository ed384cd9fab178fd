import type { Client } from '../../../../client/index.ts';
import { flag } from '../../../../lib/flags/index.ts';
import { deleteOp, modifiedAt, putOp } from '../../../../proto/index.ts';
import { failure } from '../../../exit-error.ts';
import { localTime } from '../../../output/time.ts';
import { CHANGE_FLAGS, validateChangeFlags } from '../../change/flags.ts';
import { type Summary, submitChange } from '../../change/submit.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import { parseMoment, type Time } from '../../invocation/moment.ts';
import {
  isUnder,
  MAX_TXN_OPS_FLAG,
  rangesUnder,
  revisionsText,
  splitIntoTransactions,
  type TransactionLimits,
} from '../../keys/bulk.ts';
import { revisionAt } from '../../keys/find-time.ts';
import { nestedTransaction } from '../../keys/nested-transaction.ts';
import type { PlannedKeyChange } from '../../keys/plan.ts';
import { STEP_OVERHEAD_BYTES, tooLargeToCheck, transactionLimits } from '../../keys/write.ts';
import { changeOf, plannedChangeOf } from '../../wait/change.ts';
import { explainRevision, showLastChange } from './last-change.ts';
import { planRollback, readPrefixes } from './rollback-plan.ts';

export const rollback = command({
  synopsis: 'PREFIX… [--revision N|TIME|AGE]',
  description:
    'A PREFIX stands for a key and all keys below it: /app includes /app/port, but not /apple. Several are restored together, and / includes the stored templates. Without --revision, nothing is written: the command shows the last change of those keys, and prints the command that undoes it.\n\n' +
    'The old values are stored as a new revision. A rollback of more than 4,096 keys or 1.5 MiB takes several revisions. The rollback stops if somebody changes one of the keys meanwhile. Each key gets back its lease, or its lack of one. A key whose lease has ended is skipped, and the command fails if that leaves nothing to restore. A newer key that has a lease is not deleted.',
  examples: [
    ['confetctl rollback /web --revision 2h --dry-run', 'show what going back two hours would change'],
    ['confetctl rollback /web --revision 41 --wait', 'restore the keys, and wait for the files'],
  ],
  flags: {
    revision: flag.string(
      'the revision to restore, or a local time or an age, such as "yesterday 14:30" or 2h',
    ),
    ...MAX_TXN_OPS_FLAG,
    'dry-run': flag.boolean('show and check the changes without writing them'),
    check: flag.boolean('with --check=false, --wait and --drain remove even the last server of a backend', {
      default: true,
    }),
    ...CHANGE_FLAGS,
  },
  async run(invocation, { check, ...flags }, origins) {
    const prefixes = invocation.args;
    if (prefixes.length === 0)
      throw badArguments('rollback needs a key or a prefix: confetctl history lists the latest changes');
    if (origins.revision === 'default') {
      await showLastChange(invocation, prefixes);
      // With these flags, exit code 0 would mean that the hosts have applied a rollback, or that it has passed its checks.
      if (flags.wait || flags.drain !== '' || flags['dry-run'])
        throw badArguments('--wait, --drain and --dry-run need --revision');
      return;
    }
    const moment = parseMoment('revision', flags.revision, invocation.deps.clock.wallMs());
    if (moment === 0) throw badArguments('--revision must be at least 1');
    validateChangeFlags({ ...flags, ...(flags['dry-run'] && { check: true }) }, origins);
    const client = await invocation.client();
    const latest = await readPrefixes(client, prefixes);
    const revision = typeof moment === 'number' ? moment : await chooseRevision(invocation, prefixes, moment);
    const earlier = await readPrefixes(client, prefixes, revision);
    // A misspelt prefix must not pass for a rollback that was needless.
    const names = [...latest.pairs, ...earlier.pairs].map(({ key }) => key.toString('utf8'));
    for (const prefix of prefixes.filter((one) => !names.some((name) => isUnder(one, name))))
      await invocation.deps.stderr(
        `warning: there is no key at or below ${prefix}, now or at revision ${revision}\n`,
      );
    const { changes, ended, kept } = await planRollback(invocation, earlier.pairs, latest.pairs);
    for (const key of ended)
      await invocation.deps.stderr(
        `${key.toString('utf8')} was attached to a lease that is gone: it is not restored\n`,
      );
    for (const key of kept)
      await invocation.deps.stderr(`${key.toString('utf8')} is attached to a lease: it is not deleted\n`);
    if (changes.length === 0 && ended.length > 0)
      throw failure(
        'nothing was restored, because the leases have ended: register those keys again, or put them',
      );
    if (changes.length + kept.length === 0) await explainRevision(invocation, prefixes, revision);
    const limits = transactionLimits(flags['max-txn-ops'], invocation.globals['max-request-bytes']);
    const isPreview = flags['dry-run'] && changes.length > 0;
    const dryRun = isPreview
      ? { text: 'dry run, nothing was written\n', json: { revisions: [] } }
      : summaryOf([], []);
    const propose = async () => ({
      changes,
      skipped: tooLargeToCheck(changes, limits.maxBytes),
      bypass: 'restore them without checks by omitting --dry-run',
    });

    await submitChange(invocation, flags, origins, {
      ...plannedChangeOf(changes),
      isMeantToLast: true,
      ...(typeof moment !== 'number' && { defaultJson: { chosen_revision: revision } }),
      validated: check ? async () => changes : undefined,
      allowsInvalid: true,
      propose: isPreview ? propose : undefined,
      dryRun: flags['dry-run'] ? dryRun : undefined,
      async store(writer) {
        const revisions = await applyChanges(writer, changes, latest.revision, limits);
        // Keys that are already restored may not have been applied.
        const written = latest.pairs.map(({ key }) => key);
        const unchanged = { revision: latest.revision, since: undefined, written, deleted: [] };
        const change = changes.length === 0 ? unchanged : changeOf(changes, revisions);
        return { change, ...summaryOf(changes, revisions) };
      },
    });
  },
});

/** Returns the revision that stands for a time, and prints it. */
async function chooseRevision(
  invocation: Invocation,
  prefixes: readonly string[],
  time: Time,
): Promise<number> {
  const [first, ...others] = prefixes.flatMap(rangesUnder);
  if (first === undefined) throw badArguments("rollback doesn't restore confetd's own keys");
  const revision = await revisionAt(
    await invocation.client(),
    invocation.deps.clock,
    [first, ...others],
    time,
  );
  if (invocation.globals['write-out'] !== 'json')
    await invocation.print(
      `chose revision ${revision}, which has the keys as they were at ${localTime(time.firstMs)}\n`,
    );
  return revision;
}

/** Applies the changes and returns the revisions that it created. */
async function applyChanges(
  client: Client,
  changes: readonly PlannedKeyChange[],
  readRevision: number,
  limits: TransactionLimits,
): Promise<number[]> {
  const revisions: number[] = [];
  let restoredCount = 0;
  const batches = [...splitIntoTransactions(changes, limits, restorationBytes)];
  const writes = changes.map((change) => ({ key: change.key, op: restorationOp(change) }));
  const nested = batches.length > 1 ? nestedTransaction(writes, readRevision, limits) : undefined;
  for (const batch of nested === undefined ? batches : [changes]) {
    const { succeeded, header } = await client.txn(
      nested ?? {
        compare: batch.map(({ key, before }) => modifiedAt(key, before?.modRevision ?? 0)),
        success: batch.map(restorationOp),
      },
    );
    if (!succeeded) {
      throw failure(
        `a key changed meanwhile: ${restoredCount} of ${changes.length} keys are restored; run the command again`,
      );
    }
    restoredCount += batch.length;
    revisions.push(header?.revision ?? 0);
  }
  return revisions;
}

/** The key counts twice, because the comparison contains it as well. */
function restorationBytes({ key, value }: PlannedKeyChange): number {
  return 2 * key.length + (value?.length ?? 0) + STEP_OVERHEAD_BYTES;
}

function restorationOp({ key, before, value, lease = 0n }: PlannedKeyChange) {
  if (value === undefined) return deleteOp({ key });
  // Keeping a lease needs no permission for its other keys, but naming it does.
  return putOp({
    key,
    value,
    ...(lease !== 0n && lease === before?.lease ? { ignoreLease: true } : { lease }),
  });
}

function summaryOf(changes: readonly PlannedKeyChange[], revisions: readonly number[]): Summary {
  const put = changes.filter(({ value }) => value !== undefined).length;
  const deleted = changes.length - put;
  const text =
    revisions.length === 0
      ? 'nothing to do: the keys already match that revision'
      : `${revisionsText(revisions)}: ${put} put, ${deleted} deleted`;
  return { text: `${text}\n`, json: { put, deleted, revisions } };
}
