import { useSignal } from '@preact/signals';
import type { ByteString } from '../../../lib/index.js';
import { inKeyRanges } from '../../../render/backends/index.js';
import { type Change, fetchHistory } from '../../api/history.js';
import { type KeyValue, readRange } from '../../api/kv.js';
import { isSensitive, setMasked } from '../../masking.js';
import { decodeUtf8, displayLine, displayMultiline, isEditable } from '../../model/bytes.js';
import { linkTo } from '../../route.js';
import { changes, cluster, localStatus, session } from '../../state.js';
import { ChangeTable, LoadOlderButton } from '../changes.js';
import { useAsync } from '../hooks.js';
import { MaskedKey } from '../masked.js';
import { KeyEditor } from './editor.js';

/** A change that the user is about to make. */
interface PendingEdit {
  readonly base: KeyValue | undefined;
  /** Undefined to delete the key. */
  readonly text: string | undefined;
}

/** Longer values are truncated, because a browser takes seconds to lay out megabytes. */
const MAX_BYTES = 20_000;

/** One key: its value, the files that may use it, and its history. */
export function KeyDetails({ name }: { readonly name: ByteString }) {
  const pendingEdit = useSignal<PendingEdit | undefined>(undefined);
  // The key is read again after a change of any key, because the list of recent changes can miss some under heavy load.
  const newest = changes.value?.[0]?.revision;
  const saveCount = useSignal(0);
  const { value: result, error } = useAsync(
    () => readRange({ key: name, end: '' }),
    [newest, saveCount.value],
  );
  const pair = result?.pairs[0];
  const canWrite = result !== undefined && session.value?.access.allows('write', name) === true;
  const startEdit = (text: string | undefined) => {
    pendingEdit.value = { base: pair, text };
  };
  return (
    <>
      <div>
        <a class="back" href="#keys">
          All keys
        </a>
        <h1>
          <code title={displayLine(name, 2_000)}>{displayLine(name)}</code>
        </h1>
        <UsedIn name={name} />
        {error !== '' && <p class="failed">{error}</p>}
        {pendingEdit.value !== undefined ? (
          <KeyEditor
            name={name}
            {...pendingEdit.value}
            close={() => {
              pendingEdit.value = undefined;
              saveCount.value++;
            }}
          />
        ) : (
          result !== undefined && <KeyValueView pair={pair} startEdit={canWrite ? startEdit : undefined} />
        )}
      </div>
      <KeyHistory name={name} revision={pair?.modRevision} startEdit={canWrite ? startEdit : undefined} />
    </>
  );
}

function UsedIn({ name }: { readonly name: ByteString }) {
  const key = decodeUtf8(name);
  const files = (localStatus.value?.resources ?? []).filter(
    ({ subtrees }) => key !== undefined && inKeyRanges(subtrees, key),
  );
  if (files.length === 0) return null;
  const host = cluster.value?.name ?? '';
  return (
    <p class="muted">
      May be used in{' '}
      {files.length > 3
        ? `${files.length} files`
        : files.map(({ dest }, index) => (
            <>
              {index > 0 && ', '}
              <a {...linkTo({ view: 'file', host, dest })}>{dest}</a>
            </>
          ))}
      .
    </p>
  );
}

/**
 * Opens the editor with a text, or with undefined to delete the key. It is itself undefined without write permission.
 */
type StartEdit = ((text: string | undefined) => void) | undefined;

function canEdit(value: ByteString): boolean {
  return value.length <= MAX_BYTES && isEditable(value);
}

function KeyValueView({
  pair,
  startEdit,
}: {
  readonly pair: KeyValue | undefined;
  readonly startEdit: StartEdit;
}) {
  if (pair === undefined)
    return (
      <>
        <p class="value">There is no such key.</p>
        {startEdit !== undefined && (
          <p class="row">
            <button type="button" onClick={() => startEdit('')}>
              Create
            </button>
          </p>
        )}
      </>
    );
  const { key, value } = pair;
  const omittedBytes = value.length - MAX_BYTES;
  return (
    <div>
      <MaskedKey name={key}>
        <pre class="output value">{value === '' ? <i>(empty)</i> : displayMultiline(value, MAX_BYTES)}</pre>
        {omittedBytes > 0 && (
          <p class="muted">and {omittedBytes.toLocaleString('en')} more bytes: see confetctl get</p>
        )}
        {isSensitive(key) && (
          <p class="value">
            <button type="button" class="text" onClick={() => setMasked(key, true)}>
              Hide value
            </button>
          </p>
        )}
      </MaskedKey>
      {startEdit !== undefined && (
        <p class="row">
          {canEdit(value) ? (
            <button type="button" onClick={() => startEdit(decodeUtf8(value))}>
              Edit
            </button>
          ) : (
            <span class="muted">This value can only be changed with confetctl put.</span>
          )}
          <button type="button" onClick={() => startEdit(undefined)}>
            Delete…
          </button>
        </p>
      )}
    </div>
  );
}

/** Changes to read with one request. */
const PAGE_SIZE = 20;

interface KeyHistoryProps {
  readonly name: ByteString;
  /** The key's modification revision; undefined if the key doesn't exist. */
  readonly revision: number | undefined;
  readonly startEdit: StartEdit;
}

function KeyHistory({ name, revision, startEdit }: KeyHistoryProps) {
  const range = { key: name, end: '' };
  const older = useSignal<readonly Change[]>([]);
  const cursor = useSignal<object | undefined>(undefined);
  const { value: firstPage, error } = useAsync(async () => {
    const page = await fetchHistory(range, PAGE_SIZE);
    older.value = [];
    cursor.value = page.cursor;
    return page;
  }, [revision]);
  if (firstPage === undefined) return error === '' ? null : <p class="failed">{error}</p>;
  const load = async () => {
    const page = await fetchHistory(range, PAGE_SIZE, cursor.value);
    older.value = [...older.value, ...page.changes];
    cursor.value = page.cursor;
    return true;
  };
  return (
    <div>
      <h2>History</h2>
      <ChangeTable
        list={[...firstPage.changes, ...older.value]}
        action={(change) =>
          change.revision === revision ? (
            <span>current</span>
          ) : (
            <RestoreButton value={change.value} startEdit={startEdit} />
          )
        }
      />
      {cursor.value !== undefined ? (
        <LoadOlderButton load={load} />
      ) : (
        firstPage.isCompacted && <p class="value muted">Older changes were compacted.</p>
      )}
    </div>
  );
}

function RestoreButton({
  value,
  startEdit,
}: {
  readonly value: ByteString | undefined;
  readonly startEdit: StartEdit;
}) {
  if (startEdit === undefined || value === undefined || !canEdit(value)) return null;
  return (
    <button type="button" class="text" onClick={() => startEdit(decodeUtf8(value))}>
      Restore…
    </button>
  );
}
