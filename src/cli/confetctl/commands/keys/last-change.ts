// Finds the revision for a rollback, so that the user needn't derive it from the history.

import { ChangesRequest, type KeyChange } from '../../../../proto/generated/history.ts';
import { EMPTY } from '../../../../proto/index.ts';
import { failure } from '../../../exit-error.ts';
import type { Invocation } from '../../invocation/command.ts';
import { withReport } from '../../invocation/report.ts';
import { storeConnection, suggest } from '../../invocation/suggestions.ts';
import { type RangeContents, rangesUnder, readRanges } from '../../keys/bulk.ts';
import { masking } from '../../keys/masking.ts';
import { readHistory } from '../../keys/read-history.ts';
import { changeLines, changeObjects, findMasked, historyLimit } from './history.ts';
import { planRollback, readPrefixes } from './rollback-plan.ts';

const MAX_SHOWN_KEYS = 20;
/** Each revision that is skipped takes a read of all keys of the prefixes. */
const MAX_EXAMINED_REVISIONS = 100;
const NO_EFFECT =
  'only wrote the same values again, created keys with a lease, or changed keys whose lease has ended';

/** The changes of one revision. Of a large transaction, only a few more than are shown. */
interface RevisionChanges {
  readonly revision: number;
  readonly changes: readonly KeyChange[];
}

/** Prints the last change under the prefixes that a rollback can undo, and the command for it. Writes nothing. */
export async function showLastChange(invocation: Invocation, prefixes: readonly string[]): Promise<void> {
  const { revision, changes, hasSkipped } = await findUndoable(invocation, prefixes);
  const isMasked = masking(await findMasked(await invocation.client()));
  const shown = changes.slice(0, MAX_SHOWN_KEYS);
  const more = changes.length > shown.length;
  const command = undoCommand(invocation, prefixes, revision);
  const text = [
    changeLines(shown, { hex: invocation.globals.hex, withKeys: true, isMasked }),
    more ? 'and more keys: add --dry-run to the command below to list them\n' : '',
    hasSkipped ? `Later changes ${NO_EFFECT}.\n` : '',
    `Nothing was written. To undo this change:\n  ${command}\n`,
  ];
  await withReport(invocation, (report) =>
    report(text.join(''), { changes: changeObjects(shown, isMasked), more, command, revisions: [] }),
  );
}

/** For a rollback that has nothing to do. If its revision is that of the last change, the user means the one before. */
export async function explainRevision(
  invocation: Invocation,
  prefixes: readonly string[],
  revision: number,
): Promise<void> {
  // A rollback doesn't need the history, so it must not fail without one.
  const last = await findNewest(invocation, prefixes, revision, 0).catch(() => undefined);
  if (last?.revision !== revision) return;
  await invocation.deps.stderr(
    `Revision ${revision} is the last change of these keys. To undo that change:\n  ${undoCommand(invocation, prefixes, revision)}\n`,
  );
}

function undoCommand(invocation: Invocation, prefixes: readonly string[], revision: number): string {
  const flags = ['--revision', String(revision - 1)];
  const words = prefixes.some((prefix) => prefix.startsWith('-'))
    ? [...flags, '--', ...prefixes]
    : [...prefixes, ...flags];
  return suggest(storeConnection(invocation), 'rollback', ...words);
}

/** Goes back through the changes until a rollback to the revision before one of them would write something. */
async function findUndoable(
  invocation: Invocation,
  prefixes: readonly string[],
): Promise<RevisionChanges & { readonly hasSkipped: boolean }> {
  const client = await invocation.client();
  const latest = await readPrefixes(client, prefixes);
  const canUndo = async (earlier: RangeContents, current: RangeContents): Promise<boolean> =>
    (await planRollback(invocation, earlier.pairs, current.pairs)).changes.length > 0;
  let state = latest;
  for (let skipped = 0; skipped < MAX_EXAMINED_REVISIONS; skipped++) {
    const lastPut = state.pairs.reduce((newest, { modRevision }) => Math.max(newest, modRevision), 1);
    const found = await findNewest(invocation, prefixes, lastPut, state.revision);
    const result = { ...found, hasSkipped: skipped > 0 };
    // The few keys that are shown nearly always decide it, however many the revision has changed.
    const ranges = found.changes.map(({ key }) => ({ key, rangeEnd: EMPTY }));
    const read = (revision: number) => readRanges(client, ranges, revision);
    if (await canUndo(await read(found.revision - 1), await read(latest.revision))) return result;
    state = await readPrefixes(client, prefixes, found.revision - 1);
    if (await canUndo(state, latest)) return result;
  }
  throw failure(
    `the last ${MAX_EXAMINED_REVISIONS} changes ${NO_EFFECT}: name fewer keys, or see confetctl history`,
  );
}

/**
 * Finds the newest revision from `first` to `last` that has changed a key under the prefixes. A `last` of 0 means the
 * current one.
 * @throws if there is none, or if etcd may have a newer one that can't be searched.
 */
async function findNewest(
  invocation: Invocation,
  prefixes: readonly string[],
  first: number,
  last: number,
): Promise<RevisionChanges> {
  const client = await invocation.client();
  const found: KeyChange[] = [];
  const end = { more: false, compactRevision: 0, unsearchedRevision: 0 };
  let revision = first;
  for (const range of prefixes.flatMap(rangesUnder)) {
    const request = ChangesRequest.fromPartial({ ...range, revision: last, since: revision - 1 });
    for await (const page of readHistory(client, invocation.deps.clock, request, MAX_SHOWN_KEYS + 1)) {
      found.push(...page.changes);
      revision = Math.max(revision, page.changes[0]?.revision ?? 0);
      end.compactRevision = page.compactRevision;
      end.unsearchedRevision = Math.max(end.unsearchedRevision, page.unsearchedRevision ?? 0);
      if (page.changes.some((change) => change.revision < revision)) break;
    }
  }
  const sorted = found.filter((change) => change.revision === revision).sort((a, b) => a.key.compare(b.key));
  // Prefixes may overlap.
  const changes = sorted.filter(({ key }, index) => !sorted[index - 1]?.key.equals(key));
  if (changes.length > 0 && end.unsearchedRevision < revision) return { revision, changes };
  throw failure(
    `found no change at or below ${prefixes.join(', ')} that a rollback can undo\n${historyLimit(end)}`.trimEnd(),
  );
}
