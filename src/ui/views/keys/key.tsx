import { useSignal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { ByteString } from '../../../lib/index.ts';
import { mayEdit } from '../../api/access.ts';
import { decodeUtf8, displayLine, displayMultiline, encodeUtf8 } from '../../api/bytes.ts';
import { fetchHistory, type HistoryChange, type HistoryPage } from '../../api/history.ts';
import { type KeyValue, readRange } from '../../api/kv.ts';
import { formatLease } from '../../api/leases.ts';
import { isSensitive, setMasked } from '../../masking.ts';
import { MAX_SHOWN_BYTES, whyNotEditable } from '../../model/editable.ts';
import { hostsThatSkip } from '../../model/host.ts';
import { formatJson } from '../../model/json.ts';
import { formatList } from '../../model/text.ts';
import { discardPendingEdit, pendingEditOf } from '../../pending-edits.ts';
import { linkTo } from '../../route.ts';
import { changes, hosts, saves, session } from '../../state.ts';
import { useDraft } from '../../typed-text.tsx';
import { loadLease } from '../../undoable.ts';
import { ChangeTable, LoadOlderButton } from '../changes.tsx';
import { ErrorAlert, setTo } from '../controls.tsx';
import { useAction, useAsync } from '../hooks.ts';
import { MaskedValue, ShortValue } from '../masked.tsx';
import { ReadOnlyHelp } from '../read-only.tsx';
import { ValueChange } from '../value-change.tsx';
import { KeyEditor } from './editor.tsx';

/** A change that the user is about to make. */
interface OpenEdit {
  readonly base: KeyValue | undefined;
  readonly hasConflict: boolean | undefined;
  /** Undefined to delete the key. */
  readonly initial: ByteString | undefined;
  readonly lease: string | undefined;
}

/** One key: its value and its history. */
export function KeyDetails({ name }: { readonly name: ByteString }) {
  const openEdit = useDraft<OpenEdit | undefined>(`edit ${name}`, undefined);
  const heading = useRef<HTMLHeadingElement>(null);
  const isEditing = openEdit.value !== undefined;
  // Opening and closing the editor removes the button that had the focus.
  const wasEditing = useRef(isEditing);
  useLayoutEffect(() => {
    if (wasEditing.current !== isEditing && document.activeElement === document.body)
      heading.current?.focus();
    wasEditing.current = isEditing;
  }, [isEditing]);
  // The key is read again after a change of any key, because the list of recent changes can miss some under heavy load.
  const newest = changes.value?.[0]?.revision;
  const { value: saveCount } = saves;
  const { value: result, error } = useAsync(
    async () => ({ saveCount, ...(await readRange({ key: name, end: '' })) }),
    [newest, saveCount],
  );
  const pair = result?.pairs[0];
  // A value that was read before the user's last save may be the one that the save has replaced.
  const isLoaded = result?.saveCount === saveCount;
  const canWrite = isLoaded && mayEdit(session.value?.access, name);
  const unsaved = pendingEditOf(name);
  const startEdit = (initial: ByteString | undefined, lease?: string) => {
    // An edit that continues an unsaved one is based on the same version.
    openEdit.value = {
      base: unsaved === undefined ? pair : unsaved.base,
      hasConflict: unsaved?.hasConflict,
      initial,
      lease,
    };
  };
  return (
    <>
      <div>
        <a class="back" href="#keys">
          All keys
        </a>
        <h1 tabIndex={-1} ref={heading}>
          <code title={displayLine(name, 2_000)}>{displayLine(name)}</code>
        </h1>
        <Skipped name={name} />
        {error !== '' && <p class="failed">{error}</p>}
        {openEdit.value !== undefined ? (
          <KeyEditor name={name} {...openEdit.value} close={setTo(openEdit, undefined)} />
        ) : !isLoaded ? (
          error === '' && <p class="value muted">Loading …</p>
        ) : (
          <>
            <KeyValueView pair={pair} startEdit={canWrite && unsaved === undefined ? startEdit : undefined} />
            {!canWrite && (
              <details class="muted">
                <summary>You can't change this key here</summary>
                <ReadOnlyHelp />
              </details>
            )}
            {canWrite && unsaved !== undefined && (
              <p class="row">
                <span>
                  <b>Unsaved:</b> <ValueChange change={{ ...unsaved, previous: unsaved.base?.value }} />
                </span>
                {unsaved.value !== undefined && (
                  <button type="button" onClick={() => startEdit(unsaved.value, unsaved.lease)}>
                    Edit
                  </button>
                )}
                <button type="button" onClick={() => discardPendingEdit(name)}>
                  Discard
                </button>
              </p>
            )}
          </>
        )}
      </div>
      {/* An open editor would keep its text but get the newest base, and so overwrite another client's change. */}
      <KeyHistory
        name={name}
        revision={pair?.modRevision}
        startEdit={canWrite && !isEditing && unsaved === undefined ? startEdit : undefined}
      />
    </>
  );
}

function Skipped({ name }: { readonly name: ByteString }) {
  const key = decodeUtf8(name);
  const names = key === undefined ? [] : hostsThatSkip(hosts.value, key);
  if (names.length === 0) return null;
  return (
    <p class="warning">
      Warning: this key is skipped on {formatList(names)}, because its name or its value isn't valid.{' '}
      <a {...linkTo({ view: 'host', host: names[0] ?? '' })}>See why</a>.
    </p>
  );
}

/**
 * Opens the editor with a value, or with undefined to delete the key, and perhaps with a lease to restore. It is itself
 * undefined without write permission.
 */
type StartEdit = ((initial: ByteString | undefined, lease?: string) => void) | undefined;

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
  const { key, value, lease } = pair;
  const problem = whyNotEditable(value);
  const omittedBytes = value.length - MAX_SHOWN_BYTES;
  return (
    <div>
      <MaskedValue name={key} value={value}>
        <StoredValue value={value} />
        {omittedBytes > 0 && (
          <p class="muted">and {omittedBytes.toLocaleString('en')} more bytes: see confetctl get</p>
        )}
        {isSensitive(key, value) && (
          <p class="value">
            <button type="button" class="text" onClick={() => setMasked(key, true)}>
              Hide value
            </button>
          </p>
        )}
      </MaskedValue>
      {lease !== '0' && (
        <p class="value muted">The key is deleted when its lease {formatLease(lease)} ends.</p>
      )}
      {startEdit !== undefined && (
        <p class="row">
          {problem === undefined ? (
            <button type="button" onClick={() => startEdit(value)}>
              Edit
            </button>
          ) : (
            <span class="muted">This value {problem}, so it can only be changed with confetctl put.</span>
          )}
          <button type="button" onClick={() => startEdit(undefined)}>
            Delete…
          </button>
        </p>
      )}
    </div>
  );
}

/** A value. JSON is formatted, until the user asks for the stored text. */
function StoredValue({ value }: { readonly value: ByteString }) {
  const isRaw = useSignal(false);
  const json = value.length <= MAX_SHOWN_BYTES ? formatJson(decodeUtf8(value) ?? '') : undefined;
  const formatted = json === undefined ? value : encodeUtf8(json);
  const text =
    isRaw.value || json === undefined
      ? displayMultiline(value, MAX_SHOWN_BYTES)
      : displayMultiline(formatted, formatted.length);
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a long value is scrolled with the keyboard. */}
      <pre class="output value" tabIndex={0}>
        {value === '' ? <i>(empty)</i> : text}
      </pre>
      {formatted !== value && (
        <p class="value muted">
          {isRaw.value ? 'As stored. ' : 'Formatted for reading. '}
          <button type="button" class="text" onClick={setTo(isRaw, !isRaw.value)}>
            {isRaw.value ? 'Show formatted' : 'Show as stored'}
          </button>
        </p>
      )}
    </>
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
  const older = useSignal<readonly HistoryChange[]>([]);
  const lastPage = useSignal<HistoryPage | undefined>(undefined);
  const { value: firstPage, error } = useAsync(async () => {
    const page = await fetchHistory(range, PAGE_SIZE);
    older.value = [];
    lastPage.value = page;
    return page;
  }, [revision]);
  if (firstPage === undefined) return error === '' ? null : <p class="failed">{error}</p>;
  const { cursor, compactRevision } = lastPage.value ?? firstPage;
  const load = async () => {
    const page = await fetchHistory(range, PAGE_SIZE, { cursor });
    older.value = [...older.value, ...page.changes];
    lastPage.value = page;
    return true;
  };
  const list = [...firstPage.changes, ...older.value];
  const oldest = list.at(-1);
  return (
    <div>
      <h2>History</h2>
      <ChangeTable
        list={list.map((change) => [change] as const)}
        action={([change]) =>
          change.revision === revision ? (
            <span>current</span>
          ) : (
            <RestoreButton version={change} startEdit={startEdit} />
          )
        }
      />
      {cursor === undefined && oldest?.previous !== undefined && (
        <div class="row value">
          <span>
            Before that, the value was <ShortValue name={name} value={oldest.previous} />
          </span>
          <RestoreButton
            version={{ key: name, value: oldest.previous, revision: oldest.revision - 1 }}
            startEdit={startEdit}
          />
        </div>
      )}
      {cursor !== undefined ? (
        <LoadOlderButton load={load} />
      ) : (
        compactRevision > 0 && <p class="value muted">Older changes aren't available.</p>
      )}
    </div>
  );
}

function RestoreButton({
  version: { key, value, revision },
  startEdit,
}: {
  readonly version: Pick<HistoryChange, 'key' | 'value' | 'revision'>;
  readonly startEdit: StartEdit;
}) {
  const { isBusy, error, run } = useAction(async () => startEdit?.(value, await loadLease(key, revision)));
  if (startEdit === undefined || value === undefined) return null;
  return (
    <>
      <button type="button" class="text" disabled={isBusy} onClick={() => run()}>
        Restore…
      </button>
      <ErrorAlert text={error} />
    </>
  );
}
