import type { Client } from '../../../client/index.js';
import { flag } from '../../../lib/flags/index.js';
import type { KeyValue } from '../../../proto/generated/etcd_kv.js';
import { deleteOp, modifiedAt, putOp } from '../../../proto/index.js';
import { failure } from '../../exit-error.js';
import { jsonLine } from '../../output/json-line.js';
import { onlyArgument, prefixRange, type Selection, utf8 } from '../arguments.js';
import { badArguments, command, type Invocation } from '../command.js';
import { ANY_KEY } from '../files/renderer.js';
import { pagesOf, transactionsOf } from './bulk.js';
import { type Restoration, restorations } from './restorations.js';
import { checkWait, WAIT_FLAGS, waitIfAsked } from './wait-flags.js';

const MAX_KEYS = 1_000_000;

export const rollback = command({
  synopsis: 'PREFIX --revision N',
  description:
    'Restores the keys under a prefix to an earlier revision. This is a new revision, which all hosts render.\n' +
    'Stops if a key changes meanwhile. More keys than --max-txn-ops take several revisions. Keys whose lease is gone are not restored.',
  flags: {
    revision: flag.integer('the revision to restore'),
    'max-txn-ops': flag.integer('maximum number of keys per transaction; the server has a limit, too', {
      default: 128,
      min: 1,
    }),
    'dry-run': flag.boolean('print the changes without making them'),
    ...WAIT_FLAGS,
  },
  async run(invocation, flags) {
    const prefix = onlyArgument(invocation, 'rollback needs one prefix, and --revision');
    if (flags.revision <= 0) throw badArguments('rollback needs --revision N, the revision to restore');
    checkWait(flags);
    const client = await invocation.client();
    const range = prefixRange(utf8(prefix));
    const now = await read(client, range, 0);
    const then = await read(client, range, flags.revision);
    const { changes, leased } = restorations(then, now);
    for (const key of leased)
      await invocation.ports.stderr(
        `${key.toString('utf8')} was attached to a lease that is gone: it is not restored\n`,
      );
    if (flags['dry-run']) {
      for (const change of changes)
        await invocation.print(
          `${change.put === undefined ? 'del' : 'put'} ${change.key.toString('utf8')}\n`,
        );
      return;
    }
    const revisions = await apply(client, changes, flags['max-txn-ops']);
    await report(invocation, changes, revisions);
    const last = revisions.at(-1);
    if (last !== undefined) await waitIfAsked(invocation, flags, last, ANY_KEY, revisions[0]);
  },
});

/** Reads all pairs of a range at one revision; 0 means the newest. */
async function read(client: Client, range: Selection, revision: number): Promise<readonly KeyValue[]> {
  const pairs: KeyValue[] = [];
  for await (const kvs of pagesOf(client, range, revision)) {
    for (const pair of kvs) pairs.push(pair);
    if (pairs.length > MAX_KEYS) throw failure(`more than ${MAX_KEYS} keys: use a longer prefix`);
  }
  return pairs;
}

/** Applies the changes and returns the revisions that it created. */
async function apply(client: Client, changes: readonly Restoration[], maxOps: number): Promise<number[]> {
  const revisions: number[] = [];
  let done = 0;
  for (const part of transactionsOf(changes, maxOps, sizeOf)) {
    const { succeeded, header } = await client.txn({
      compare: part.map(({ key, modRevision }) => modifiedAt(key, modRevision)),
      success: part.map(requestOf),
    });
    if (!succeeded) {
      throw failure(
        `a key changed meanwhile: ${done} of ${changes.length} keys are restored; run the command again`,
      );
    }
    done += part.length;
    revisions.push(header?.revision ?? 0);
  }
  return revisions;
}

/** The key counts twice, because the comparison contains it as well. */
function sizeOf({ key, put }: Restoration): number {
  return 2 * key.length + (put?.value.length ?? 0);
}

function requestOf({ key, put }: Restoration) {
  return put === undefined
    ? deleteOp({ key })
    : putOp({ key, value: put.value, ignoreLease: put.keepsLease });
}

async function report(
  invocation: Invocation,
  changes: readonly Restoration[],
  revisions: readonly number[],
): Promise<void> {
  const put = changes.filter(({ put: wanted }) => wanted !== undefined).length;
  const deleted = changes.length - put;
  if (invocation.globals['write-out'] === 'json') {
    await invocation.print(jsonLine({ put, deleted, revisions: [...revisions] }));
    return;
  }
  const [first, last] = [revisions[0], revisions.at(-1)];
  if (first === undefined) {
    await invocation.print('nothing to do: the keys already match that revision\n');
    return;
  }
  const where = first === last ? `revision ${first}` : `revisions ${first} to ${last}`;
  await invocation.print(`${where}: ${put} put, ${deleted} deleted\n`);
}
