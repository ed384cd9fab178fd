import { signal, useSignal } from '@preact/signals';
import type { ByteString } from '../../../lib/index.js';
import { displayLine } from '../../api/bytes.js';
import type { HistoryChange } from '../../api/history.js';
import { formatList } from '../../model/text.js';
import { connection, session } from '../../state.js';
import { loadRollback, loadUndo, type Undoable } from '../../undoable.js';
import { useAsync } from '../hooks.js';
import { ShortValue } from '../masked.js';
import { Time } from '../time.js';
import { Modal } from './modal.js';
import { SaveForm } from './save.js';

/** Without `keys`, the changes of `revision` are undone. With `keys`, those are restored to `revision`. */
interface UndoTarget {
  readonly revision: number;
  readonly keys?: readonly ByteString[];
}

const target = signal<UndoTarget | undefined>(undefined);

/** Opens the dialog that undoes a transaction. Renders nothing if the user may not write the key. */
export function UndoButton({
  change: { key, revision },
}: {
  readonly change: Pick<HistoryChange, 'key' | 'revision'>;
}) {
  if (session.value?.access.allows('write', key) !== true) return null;
  return (
    <button
      type="button"
      class="text"
      disabled={connection.value.state !== 'live'}
      onClick={() => {
        target.value = { revision };
      }}
    >
      Undo…
    </button>
  );
}

/** Opens the same dialog for `confetctl rollback KEYS --revision REVISION`. */
export function RollbackButton({ keys, revision }: Required<UndoTarget>) {
  return (
    <button
      type="button"
      disabled={connection.value.state !== 'live'}
      onClick={() => {
        target.value = { keys, revision };
      }}
    >
      Roll back {formatList(keys.map((key) => displayLine(key)))}…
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
  const close = () => {
    target.value = undefined;
  };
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
          <button type="button" onClick={close}>
            Cancel
          </button>
        </p>
      )}
    </Modal>
  );
}

interface UndoFormProps extends Undoable {
  readonly label: string;
  readonly close: () => void;
}

function UndoForm({ changes, current, leased, skipped, label, close }: UndoFormProps) {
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
  const isModified = changes.map(({ value, revision }, index) => {
    const latest = bases.value[index];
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
        {changes.map(({ key, previous }, index) => (
          <li key={key}>
            <code>{displayLine(key)}</code>{' '}
            {previous === undefined ? 'will be deleted' : 'will be restored to '}
            {previous !== undefined && <ShortValue name={key} value={previous} />}
            {isModified[index] && <b class="failed"> although it has been modified since</b>}
          </li>
        ))}
      </ul>
      {skipped.length > 0 && (
        <p class="muted">
          Keys with a lease are neither created nor deleted:{' '}
          {formatList(skipped.map((key) => displayLine(key)))}.
        </p>
      )}
      <SaveForm
        writes={changes.map(({ key, previous }, index) => ({
          key,
          value: previous,
          base: bases.value[index],
        }))}
        label={label}
        onConflict={(latest) => {
          bases.value = latest;
        }}
        close={close}
      />
    </>
  );
}
