import { signal, useSignal } from '@preact/signals';
import type { ByteString } from '../../../lib/index.js';
import { GRPC_CODE, RpcError } from '../../api/gateway.js';
import type { Change } from '../../api/history.js';
import { findLeasedKeys, type KeyValue, readRanges } from '../../api/kv.js';
import { displayLine } from '../../model/bytes.js';
import { MAX_TXN_KEYS } from '../../model/transactions.js';
import { fetchTransaction } from '../../recent-changes.js';
import { connection, hosts, session } from '../../state.js';
import { useAsync } from '../hooks.js';
import { ShortValue } from '../masked.js';
import { Time } from '../time.js';
import { Modal } from './modal.js';
import { SaveForm } from './save.js';

/** The revision whose changes the user wants to undo. */
const undoRevision = signal<number | undefined>(undefined);

interface UndoButtonProps {
  readonly change: { readonly key: ByteString; readonly revision: number };
  /** Styles the button as a link, for use in a table. */
  readonly isPlain?: boolean;
}

/** Opens the undo dialog. Renders nothing if the user may not write the key. */
export function UndoButton({ change: { key, revision }, isPlain = false }: UndoButtonProps) {
  if (session.value?.access.allows('write', key) !== true) return null;
  return (
    <button
      type="button"
      class={isPlain ? 'text' : undefined}
      disabled={connection.value.state !== 'live'}
      onClick={() => {
        undoRevision.value = revision;
      }}
    >
      {isPlain || hosts.value.length < 2 ? 'Undo…' : 'Undo on all hosts…'}
    </button>
  );
}

export function UndoDialog() {
  const { value: revision } = undoRevision;
  return revision === undefined ? null : <RevisionDialog key={revision} revision={revision} />;
}

function RevisionDialog({ revision }: { readonly revision: number }) {
  const { value: undoable, error } = useAsync(() => loadUndoable(revision), []);
  const at = undoable?.changes[0]?.at;
  const close = () => {
    undoRevision.value = undefined;
  };
  return (
    <Modal
      close={close}
      title={
        <>
          Undo the change{' '}
          {at === undefined ? (
            `in revision ${revision.toLocaleString('en')}`
          ) : (
            <>
              of <Time at={at} />
            </>
          )}
          ?
        </>
      }
    >
      {error !== '' && <p class="failed">{error}</p>}
      {undoable !== undefined && <UndoForm {...undoable} revision={revision} close={close} />}
      {undoable === undefined && (
        <p class="row">
          {error === '' && <span class="muted">Loading …</span>}
          <button type="button" onClick={close}>
            Cancel
          </button>
        </p>
      )}
    </Modal>
  );
}

interface Undoable {
  /** The revision's changes that the user may read. */
  readonly changes: readonly Change[];
  /** The current versions of the changed keys, in the same order. */
  readonly current: readonly (KeyValue | undefined)[];
  /** The keys that had a lease before the revision. */
  readonly leased: readonly ByteString[];
}

/** @throws {RpcError} If the revision was compacted, or changed too many keys or one that the user may not write. */
async function loadUndoable(revision: number): Promise<Undoable> {
  const access = session.value?.access;
  const changes = (await fetchTransaction(access?.readable ?? [], revision)).toSorted((a, b) =>
    a.key < b.key ? -1 : 1,
  );
  const unwritable = changes.find(({ key }) => access?.allows('write', key) !== true);
  const problem =
    changes.length === 0
      ? 'the history of this revision was compacted'
      : changes.length > MAX_TXN_KEYS
        ? `it has changed more than ${MAX_TXN_KEYS} keys: use confetctl rollback`
        : unwritable && `it has also changed ${displayLine(unwritable.key)}, which you may not write`;
  if (problem !== undefined) throw new RpcError(GRPC_CODE.cancelled, problem);
  const results = await readRanges(changes.map(({ key }) => ({ key, end: '' })));
  const leased = await findLeasedKeys(
    changes.map(({ key }) => key),
    revision - 1,
  );
  return { changes, current: results.map(({ pairs }) => pairs[0]), leased };
}

interface UndoFormProps extends Undoable {
  readonly revision: number;
  readonly close: () => void;
}

function UndoForm({ changes, current, leased, revision, close }: UndoFormProps) {
  const bases = useSignal(current);
  const expired = changes.find(({ key }, index) => bases.value[index] === undefined && leased.includes(key));
  if (expired !== undefined)
    return (
      <>
        <p class="failed">
          <code>{displayLine(expired.key)}</code> had a lease, and would exist forever if it were restored.
          Let its service register again, or use confetctl rollback, which skips such keys.
        </p>
        <p class="row">
          <button type="button" onClick={close}>
            Cancel
          </button>
        </p>
      </>
    );
  const isModified = changes.map(({ value }, index) => {
    const latest = bases.value[index];
    return value === undefined ? latest !== undefined : latest?.modRevision !== revision;
  });
  const modifiedCount = isModified.filter(Boolean).length;
  return (
    <>
      {changes.length > 1 && (
        <p>
          The transaction has changed {changes.length} keys.{' '}
          {modifiedCount > 0 && <b class="failed">{modifiedCount} of them changed again later.</b>}
        </p>
      )}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a long list is scrolled with the keyboard. */}
      <ul class="key-list" tabIndex={0}>
        {changes.map(({ key, previous }, index) => (
          <li key={key}>
            <code>{displayLine(key)}</code>{' '}
            {previous === undefined ? 'will be deleted' : 'will be restored to '}
            {previous !== undefined && <ShortValue name={key} value={previous} />}
            {isModified[index] && <b class="failed"> although it has been modified since</b>}
          </li>
        ))}
      </ul>
      <SaveForm
        writes={changes.map(({ key, previous }, index) => ({
          key,
          value: previous,
          base: bases.value[index],
        }))}
        label="Undo"
        onConflict={(latest) => {
          bases.value = latest;
        }}
        close={close}
      />
    </>
  );
}
