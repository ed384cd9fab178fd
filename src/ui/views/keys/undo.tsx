import { signal, useSignal } from '@preact/signals';
import { type ByteString, TEMPLATES_DIRECTORY } from '../../../lib/index.ts';
import { mayEdit } from '../../api/access.ts';
import { displayLine } from '../../api/bytes.ts';
import { formatList } from '../../model/text.ts';
import { MAX_TXN_KEYS, type Transaction } from '../../model/transactions.ts';
import type { Edit } from '../../pending-edits.ts';
import { connection, session } from '../../state.ts';
import { CancelButton, TypedText, useDraft } from '../../typed-text.tsx';
import { loadRollback, loadUndo, type Undoable } from '../../undoable.ts';
import { setTo } from '../controls.tsx';
import { useAsync } from '../hooks.ts';
import { ShortValue } from '../masked.tsx';
import { Time } from '../time.tsx';
import { ValueDiff } from '../value-change.tsx';
import { LeaseChange } from './lease-change.tsx';
import { Modal } from './modal.tsx';
import { SaveForm } from './save.tsx';

/** Without `keys`, the changes of `revision` are undone. With `keys`, those are restored to `revision`. */
interface UndoTarget {
  readonly revision: number;
  readonly keys?: readonly ByteString[];
}

const target = signal<UndoTarget | undefined>(undefined);

/** Opens the dialog that undoes a transaction. Renders nothing if that is too large, or has a key that the user may not write. */
export function UndoButton({ changes }: { readonly changes: Transaction }) {
  const [{ revision }] = changes;
  if (changes.length > MAX_TXN_KEYS || !changes.every(({ key }) => mayEdit(session.value?.access, key)))
    return null;
  return (
    <button
      type="button"
      class="text"
      disabled={connection.value.state !== 'live'}
      onClick={setTo(target, { revision })}
    >
      Undo…
    </button>
  );
}

/** Opens the same dialog for `confetctl rollback KEYS --revision REVISION`. */
export function RollbackButton({
  keys,
  revision,
  namesRevision,
}: Required<UndoTarget> & { readonly namesRevision: boolean }) {
  return (
    <button
      type="button"
      disabled={connection.value.state !== 'live'}
      onClick={setTo(target, { keys, revision })}
    >
      Roll back {formatList(keys.map((key) => displayLine(key)))}
      {namesRevision && ` to revision ${revision.toLocaleString('en')}`}…
    </button>
  );
}

export function UndoDialog() {
  const { value } = target;
  return value === undefined ? null : <TargetDialog key={JSON.stringify(value)} {...value} />;
}

function TargetDialog({ revision, keys }: UndoTarget) {
  const { value: undoable, error } = useAsync(
    () => (keys === undefined ? loadUndo(revision) : loadRollback(keys, revision)),
    [],
  );
  const at = undoable?.changes[0]?.at;
  const close = setTo(target, undefined);
  return (
    <Modal
      close={close}
      title={
        keys !== undefined ? (
          `Roll back to revision ${revision.toLocaleString('en')}?`
        ) : at === undefined ? (
          `Undo the change in revision ${revision.toLocaleString('en')}?`
        ) : (
          <>
            Undo the change of <Time at={at} />?
          </>
        )
      }
    >
      {error !== '' && <p class="failed">{error}</p>}
      {undoable !== undefined && (
        <UndoForm {...undoable} label={keys === undefined ? 'Undo' : 'Roll back'} close={close} />
      )}
      {undoable === undefined && (
        <p class="row">
          {error === '' && <span class="muted">Loading …</span>}
          <CancelButton close={close} />
        </p>
      )}
    </Modal>
  );
}

function SkippedKeys({ reason, keys }: { readonly reason: string; readonly keys: readonly ByteString[] }) {
  if (keys.length === 0) return null;
  return (
    <p class="warning">
      {reason}: {formatList(keys.map((key) => displayLine(key)))}.
    </p>
  );
}

interface UndoFormProps extends Undoable {
  readonly label: string;
  readonly close: () => void;
}

function UndoForm({ changes, ended, kept, label, close }: UndoFormProps) {
  const writes = useSignal<readonly Edit[]>(
    changes.map(({ key, previous, lease, current }) => ({ key, value: previous, lease, base: current })),
  );
  const message = useDraft('undo message', '');
  const skipped = (
    <>
      <SkippedKeys reason="Not restored, because the lease has ended" keys={ended} />
      <SkippedKeys reason="Not deleted, because of a lease" keys={kept} />
    </>
  );
  if (changes.length === 0)
    return (
      <>
        <p class="failed">No key can be restored.</p>
        {skipped}
        <p class="row">
          <CancelButton close={close} />
        </p>
      </>
    );
  const isModified = changes.map(({ value, revision }, index) => {
    const latest = writes.value[index]?.base;
    return value === undefined ? latest !== undefined : latest?.modRevision !== revision;
  });
  const modifiedCount = isModified.filter(Boolean).length;
  return (
    <>
      {changes.length > 1 && (
        <p>
          This restores {changes.length} keys.{' '}
          {modifiedCount > 0 && <b class="failed">{modifiedCount} of them changed again later.</b>}
        </p>
      )}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a long list is scrolled with the keyboard. */}
      <ul class="key-list" tabIndex={0}>
        {changes.map(({ key, previous, lease }, index) => (
          <li key={key}>
            <code>{displayLine(key)}</code> {previous === undefined ? 'will be deleted' : 'will be restored'}
            {previous !== undefined && !key.startsWith(TEMPLATES_DIRECTORY) && (
              <>
                {' '}
                to <ShortValue name={key} value={previous} />
              </>
            )}
            <LeaseChange lease={lease} base={writes.value[index]?.base} />
            {isModified[index] && <b class="failed"> although it has been modified since</b>}
          </li>
        ))}
      </ul>
      {writes.value.map(({ key, value, base }) => (
        <ValueDiff key={key} change={{ key, value, previous: base?.value }} />
      ))}
      {skipped}
      {message.value !== '' && <TypedText />}
      <SaveForm
        writes={writes.value}
        message={message}
        label={label}
        onConflict={(rebased) => {
          writes.value = rebased;
        }}
        close={close}
      />
    </>
  );
}
