import { useSignal } from '@preact/signals';
import { decodeUtf8, displayLine } from '../../api/bytes.ts';
import {
  discardPendingEdit,
  type Edit,
  pendingEdits,
  pendingMessage,
  removePendingEdit,
} from '../../pending-edits.ts';
import { isSaving } from '../../saving.ts';
import { session } from '../../state.ts';
import { setTo } from '../controls.tsx';
import { ValueChange, ValueDiff } from '../value-change.tsx';
import { KeyEditor } from './editor.tsx';
import { LeaseChange } from './lease-change.tsx';
import { Modal } from './modal.tsx';
import { NewKeyDialog } from './new-key.tsx';
import { SaveForm } from './save.tsx';

/** Shows that there are pending edits, and opens their review. */
export function PendingTransaction() {
  const { length } = pendingEdits.value;
  return length === 0 || session.value?.access.canWrite !== true ? null : <PendingBar count={length} />;
}

function PendingBar({ count }: { readonly count: number }) {
  const isOpen = useSignal(false);
  return (
    <section class="row pending-edits" aria-label="Transaction">
      <b role="status">{count === 1 ? '1 unsaved change' : `${count} unsaved changes`}</b>
      {pendingEdits.value.some(({ hasConflict }) => hasConflict) && (
        <span class="failed">Someone else has changed a key in the meantime.</span>
      )}
      <button type="button" class="primary" onClick={setTo(isOpen, true)}>
        Review…
      </button>
      {isOpen.value && <Review close={setTo(isOpen, false)} />}
    </section>
  );
}

function Review({ close }: { readonly close: () => void }) {
  const { value: edits } = pendingEdits;
  const corrected = useSignal<Edit | undefined>(undefined);
  return (
    <>
      <Modal title="Save as one transaction?" close={close}>
        <ul class="list key-list">
          {edits.map((edit) => (
            <ReviewedEdit key={edit.key} edit={edit} correct={setTo(corrected, edit)} />
          ))}
        </ul>
        {edits.map(({ key, value, base }) => (
          <ValueDiff key={key} change={{ key, value, previous: base?.value }} />
        ))}
        <SaveForm
          writes={edits}
          message={pendingMessage}
          label="Save"
          onConflict={(rebased) => {
            pendingEdits.value = pendingEdits.value.map((edit) => rebased[edits.indexOf(edit)] ?? edit);
          }}
          onSaved={() => {
            for (const { key } of edits) removePendingEdit(key);
          }}
          close={close}
        />
      </Modal>
      {corrected.value !== undefined && (
        <Correction edit={corrected.value} close={setTo(corrected, undefined)} />
      )}
    </>
  );
}

function ReviewedEdit({ edit, correct }: { readonly edit: Edit; readonly correct: () => void }) {
  const { key, value, lease, base } = edit;
  const action = (label: string, onClick: () => void) => (
    <button
      type="button"
      class="text"
      aria-label={`${label} the change of ${displayLine(key)}`}
      disabled={isSaving.value}
      onClick={onClick}
    >
      {label}
    </button>
  );
  return (
    <li>
      <span>
        <code>{displayLine(key)}</code> <ValueChange change={{ key, value, previous: base?.value }} />
        <LeaseChange lease={lease} base={base} />
      </span>
      <span class="row">
        {value !== undefined && action('Edit', correct)}
        {action('Discard', () => discardPendingEdit(key))}
      </span>
    </li>
  );
}

function Correction({ edit, close }: { readonly edit: Edit; readonly close: () => void }) {
  const { key, value = '', lease, base, hasConflict } = edit;
  // A name that isn't UTF-8 wouldn't survive the field for the name.
  if (base === undefined && lease === undefined && decodeUtf8(key) !== undefined)
    return <NewKeyDialog pending={edit} close={close} />;
  return (
    <Modal title={<code>{displayLine(key)}</code>} close={close}>
      <KeyEditor name={key} initial={value} {...{ lease, base, hasConflict, close }} isInDialog />
    </Modal>
  );
}
