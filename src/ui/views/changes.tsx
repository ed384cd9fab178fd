import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { shellOperand, shellQuote } from '../../lib/text/index.ts';
import { decodeUtf8, displayLine, displayOutput } from '../api/bytes.ts';
import type { HistoryChange } from '../api/history.ts';
import { loadOlderChanges } from '../live.ts';
import { commonDirectory, groupByRevision, MAX_TXN_KEYS, type Transaction } from '../model/transactions.ts';
import { measureRevision, type RevisionSize } from '../recent-changes.ts';
import { localStatus, session } from '../state.ts';
import { ChangeEffect, thatMayRead } from './change-effect.tsx';
import { Toggle } from './controls.tsx';
import { useAction, useAsync } from './hooks.ts';
import { Author } from './hosts/cause.tsx';
import { Commands, connectionFlags } from './hosts/commands.tsx';
import { KeyLink } from './key-link.tsx';
import { HistoricalDiff } from './keys/preview.tsx';
import { UndoButton } from './keys/undo.tsx';
import { Time } from './time.tsx';
import { needsDiff, ValueChange, ValueDiff } from './value-change.tsx';

const INITIAL_ROWS = 10;
const ROWS_PER_PAGE = 30;

/** The newest changes of keys, with one row for each transaction. */
export function Changes({ list }: { readonly list: readonly HistoryChange[] }) {
  const count = useSignal(INITIAL_ROWS);
  const transactions = groupByRevision(list);
  const showMore = async () => {
    const hasMore = transactions.length >= count.value + ROWS_PER_PAGE || (await loadOlderChanges());
    const hadMore = transactions.length > count.value;
    count.value += ROWS_PER_PAGE;
    return hasMore || hadMore;
  };
  return (
    <section aria-labelledby="changes">
      <div class="section-header">
        <h2 id="changes">Recent changes</h2>
      </div>
      <ChangeTable
        list={transactions.slice(0, count.value)}
        showsKeys
        // An expired registration can't be reverted: its service either registers again or is gone.
        action={(changes, isReplaced) =>
          !isReplaced && changes[0].kind !== 'lease ended' && <UndoButton changes={changes} />
        }
      />
      <LoadOlderButton load={showMore} />
    </section>
  );
}

/** Loads older changes on a click. `load` resolves with false if there are none. */
export function LoadOlderButton({ load }: { readonly load: () => Promise<boolean> }) {
  const isEnd = useSignal(false);
  const { error, run } = useAction(async () => {
    isEnd.value = !(await load());
  });
  return (
    <p class="value">
      {isEnd.value ? (
        <span class="muted">No older changes are available.</span>
      ) : (
        <button type="button" class="text" onClick={() => run()}>
          Older changes
        </button>
      )}
      {error !== '' && <span class="failed"> {error}</span>}
    </p>
  );
}

interface ChangeTableProps {
  readonly list: readonly Transaction[];
  /** False if all changes are of the same key. */
  readonly showsKeys?: boolean;
  /** Renders the controls at the end of a transaction's row. */
  readonly action: (changes: Transaction, isReplaced: boolean) => ComponentChildren;
}

/** Changes with their times, authors and messages. */
export function ChangeTable({ list, showsKeys = false, action }: ChangeTableProps) {
  const newest = new Map(
    list
      .flat()
      .toReversed()
      .map((change) => [change.key, change]),
  );
  return (
    <table class="changes">
      <thead>
        <tr>
          <th scope="col">When</th>
          <th scope="col">{showsKeys ? 'Key' : 'Value'}</th>
          <th scope="col">By</th>
          <th scope="col">{showsKeys ? 'Files' : 'Revision'}</th>
          <td />
        </tr>
      </thead>
      <tbody>
        {list.map((changes) => (
          <ChangeRow
            key={changes[0].revision}
            changes={changes}
            isReplaced={changes.every((change) => newest.get(change.key) !== change)}
            showsKeys={showsKeys}
            action={action}
          />
        ))}
      </tbody>
    </table>
  );
}

interface ChangeRowProps extends Pick<ChangeTableProps, 'action'> {
  readonly changes: Transaction;
  readonly showsKeys: boolean;
  /** Whether all its keys have changed again. Reports don't say whether such a change ever reached a file. */
  readonly isReplaced: boolean;
}

function ChangeRow({ changes, showsKeys, isReplaced, action }: ChangeRowProps) {
  const isOpen = useSignal(false);
  const listsKeys = useSignal(false);
  const [{ revision, kind, at, author, message }] = changes;
  const keys = changes.map(({ key }) => key);
  const isTruncated = keys.length > MAX_TXN_KEYS;
  const { value: size } = useAsync(
    async () =>
      isTruncated ? await measureRevision(session.value?.access.readable ?? [], revision) : undefined,
    [isTruncated],
  );
  const directory = isTruncated ? (size?.directory ?? '') : commonDirectory(keys);
  const candidates = thatMayRead(localStatus.value?.resources, keys);
  const hasDiff = candidates.length > 0 || changes.some(needsDiff);
  return (
    <>
      <tr>
        <td>{at === undefined ? '' : <Time at={at} />}</td>
        <td>
          {changes.length > 1 ? (
            <>
              <Toggle isOpen={listsKeys}>{isTruncated ? describeSize(size) : keys.length} keys</Toggle>
              {directory.length > 1 && (
                <span class="muted">
                  {' '}
                  in <code>{displayLine(directory)}</code>
                </span>
              )}
            </>
          ) : showsKeys ? (
            <KeyChange change={changes[0]} />
          ) : (
            <ValueChange change={changes[0]} />
          )}
          {message !== '' && (
            <p class="change-message">{displayOutput(message.trim().replaceAll('\r\n', '\n'))}</p>
          )}
        </td>
        <td class="meta author">{kind === 'lease ended' ? kind : author && <Author author={author} />}</td>
        {showsKeys ? (
          <td>{isReplaced ? <span class="muted">superseded</span> : <ChangeEffect changes={changes} />}</td>
        ) : (
          <td class="meta">{revision.toLocaleString('en')}</td>
        )}
        <td>
          {hasDiff && <Toggle isOpen={isOpen}>Diff</Toggle>}
          {action(changes, isReplaced)}
        </td>
      </tr>
      {listsKeys.value && (
        <tr class="open">
          <td colSpan={5}>
            <ul class="key-list">
              {changes
                .toSorted((a, b) => (a.key < b.key ? -1 : 1))
                .map((change) => (
                  <li key={change.key}>
                    <KeyChange change={change} />
                  </li>
                ))}
              {isTruncated && <li class="muted">confetctl history lists all of them.</li>}
            </ul>
            {size !== undefined && kind !== 'lease ended' && (
              <LargeUndo prefixes={size.prefixes} revision={revision} />
            )}
          </td>
        </tr>
      )}
      {isOpen.value && (
        <tr class="open">
          <td colSpan={5}>
            {changes.map((change) => (
              <ValueDiff key={change.key} change={change} />
            ))}
            {candidates.length > 0 && <HistoricalDiff changes={changes} />}
          </td>
        </tr>
      )}
    </>
  );
}

function describeSize(size: RevisionSize | undefined): string {
  if (size?.isComplete) return size.count.toLocaleString('en');
  return `More than ${Math.max(MAX_TXN_KEYS, (size?.count ?? 0) - 1).toLocaleString('en')}`;
}

/** Says how to undo a revision that has too many changes for one transaction. */
function LargeUndo({
  prefixes,
  revision,
}: {
  readonly prefixes: readonly string[];
  readonly revision: number;
}) {
  const operands = prefixes.map((prefix) => shellOperand(decodeUtf8(prefix) ?? 'PREFIX')).join(' ');
  const flags = connectionFlags().map(shellQuote).join(' ');
  return (
    <>
      <p class="muted">
        The page undoes at most {MAX_TXN_KEYS} keys at once. To undo this change, and all later ones below the
        same prefixes:
      </p>
      <Commands lines={[`confetctl rollback ${flags} --revision ${revision - 1} ${operands || 'PREFIX'}`]} />
    </>
  );
}

function KeyChange({ change }: { readonly change: HistoryChange }) {
  return (
    <>
      <KeyLink name={change.key} /> <ValueChange change={change} />
    </>
  );
}
