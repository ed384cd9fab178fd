import { flag } from '../../../../lib/flags/index.js';
import { messageOf } from '../../../../lib/index.js';
import { plural } from '../../../../lib/text/index.js';
import { EXIT, ExitError, failure } from '../../../exit-error.js';
import { textOrJson } from '../../../output/printer.js';
import { progressBar } from '../../../progress.js';
import { badArguments, command, type Invocation } from '../../command.js';
import { withReport } from '../../report.js';
import { explainPrefixDenial, MAX_TXN_OPS_FLAG, rangesUnder, revisionsText } from '../bulk.js';
import { prepareWait, validateWaitFlags, WAIT_FLAGS } from '../wait-flags.js';
import { readInput } from './input.js';
import { type Plan, planChanges } from './plan.js';
import { DISABLED, review, tooLargeToCheck } from './review.js';
import { undoAdvice } from './undo.js';
import {
  explainLimit,
  type Transactions,
  toTransactions,
  transactionLimits,
  type WriteDeps,
  write,
} from './write.js';

export const apply = command({
  synopsis: 'PATH… [--prefix P [--prune]] [--dry-run [--exit-code]] [--wait] [--strict]',
  description:
    'A PATH is a YAML or JSON file, such as `export` writes, a directory of them, or - for standard input. First shows how keys and rendered files would change, and has the host at the endpoint run the services’ checks. Writes nothing if a check fails, or if a key is changed meanwhile.',
  flags: {
    prefix: flag.string('the path under which all keys of the file must be'),
    prune: flag.boolean('delete the other keys under --prefix, except leased ones'),
    check: flag.boolean(
      'if given, a check that can’t run fails; --check=false writes the keys without checks',
      { default: true },
    ),
    'dry-run': flag.boolean('show and check the changes without writing them'),
    'exit-code': flag.boolean(`with --dry-run: exit ${EXIT.wouldChange} if a key would change`),
    ...WAIT_FLAGS,
    batches: flag.boolean("write what exceeds one transaction in several, which isn't atomic"),
    ...MAX_TXN_OPS_FLAG,
  },
  async run(invocation, flags, origins) {
    const { deps, globals, args: paths } = invocation;
    if (paths.length === 0) throw badArguments('apply needs a file, a directory, or - for standard input');
    if (flags['exit-code'] && !flags['dry-run']) throw badArguments('--exit-code needs --dry-run');
    if (flags.prune && flags.prefix === '')
      throw badArguments('--prune needs --prefix, the path under which keys may be deleted');
    validateWaitFlags(flags, origins);
    // The checks run by default, but only an explicit --check insists on them.
    const strictness = { strict: flags.strict, check: flags.check && origins.check === 'flag' };
    const waitFlags = {
      ...flags,
      ...strictness,
      mayDrainNothing: true,
      ...(flags['dry-run'] && { wait: false, drain: '' }),
    };
    // Fails for other formats before anything is written.
    textOrJson(globals['write-out'], 'text', 'json');
    const desired = await readInput(deps, paths, flags.prefix);
    const limits = transactionLimits(flags['max-txn-ops'], globals['max-request-bytes']);
    const client = await invocation.client();
    const pruned = flags.prune ? rangesUnder(flags.prefix) : [];
    const plan = await planChanges(client, desired, pruned, limits).catch((error: unknown) => {
      throw flags.prune ? explainPrefixDenial(flags.prefix, error) : explainLimit(error);
    });
    const previous = async () => plan.changes.flatMap(({ before }) => before ?? []);
    const waitFor = await prepareWait(invocation, waitFlags, origins, previous);

    await withReport(invocation, async (report) => {
      await report('', { keys: [], unchanged: plan.unchanged.length, check: null, revisions: [] });
      if (plan.changes.length === 0) {
        await report(`nothing to do: ${plural(plan.unchanged.length, 'key')} unchanged\n`, {});
        if (flags['dry-run']) return;
        // An earlier run may have stored keys that weren't applied.
        const written = plan.unchanged.map(({ key }) => key);
        return await waitFor(report, {
          revision: plan.revision,
          since: undefined,
          written,
          deleted: [],
        });
      }
      const transactions = toTransactions(plan, limits, flags.batches);
      const count = transactions.writes.length;
      await review(invocation, report, plan.changes, strictness, {
        skipped: flags.check ? tooLargeToCheck(plan.changes, limits.maxBytes) : DISABLED,
      });
      if (count > 1)
        await deps.stderr(
          `warning: ${count} transactions are not atomic: hosts may render the states between them\n`,
        );
      if (flags['dry-run']) {
        await report(`dry run, nothing was written: ${countsText(plan)}\n`, {});
        if (flags['exit-code']) throw new ExitError(EXIT.wouldChange, '');
        return;
      }

      const keys = plan.changes.map(({ key }) => key);
      const undo = (firstRevision: number) => undoAdvice(keys, firstRevision - 1, globals);
      const revisions = await writeWithProgress(invocation, transactions, keys.length, undo);
      await report(`${revisionsText(revisions)}: ${countsText(plan)}\n`, { revisions });
      const [first = 0, last = 0] = [revisions[0], revisions.at(-1)];
      try {
        await waitFor(report, {
          revision: last,
          since: first,
          written: plan.changes.filter(({ value }) => value !== undefined).map(({ key }) => key),
          deleted: plan.changes.filter(({ value }) => value === undefined).map(({ key }) => key),
        });
      } catch (error) {
        throw failure(`${messageOf(error)}\n${undo(first)}`);
      }
    });
  },
});

async function writeWithProgress(
  invocation: Invocation,
  transactions: Transactions,
  total: number,
  undo: WriteDeps['undo'],
): Promise<readonly number[]> {
  const client = await invocation.client();
  const progress = invocation.progress();
  let written = 0;
  progress.show(() => `${progressBar(written / total)} ${written} of ${plural(total, 'key')} written`);
  const onWritten = (count: number): void => {
    written = count;
  };
  return await write({ client, onWritten, undo }, transactions).finally(() => progress.done());
}

function countsText({ changes, unchanged }: Plan): string {
  const deleted = changes.filter(({ value }) => value === undefined).length;
  const added = changes.filter(({ before }) => before === undefined).length;
  return `${added} added, ${changes.length - added - deleted} changed, ${deleted} deleted, ${unchanged.length} unchanged`;
}
