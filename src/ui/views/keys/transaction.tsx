import { useSignal } from '@preact/signals';
import { displayLine } from '../../api/bytes.js';
import { pendingEdits, removePendingEdit } from '../../pending-edits.js';
import { session } from '../../state.js';
import { ValueChange } from '../value-change.js';
import { Modal } from './modal.js';
import { SaveForm } from './save.js';

/** Shows that there are pending edits, and opens their review. */
export function PendingTransaction() {
  const { length } = pendingEdits.value;
  return length === 0 || session.value?.access.canWrite !== true ? null : <PendingBar count={length} />;
}

function PendingBar({ count }: { readonly count: number }) {
  const isOpen = useSignal(false);
  const close = () => {
    isOpen.value = false;
  };
  return (
    <section class="row pending-edits" aria-label="Transaction">
      <b role="status">{count === 1 ? '1 unsaved change' : `${count} unsaved changes`}</b>
      <button
        type="button"
        class="primary"
        onClick={() => {
          isOpen.value = true;
        }}
      >
        Review…
      </button>
      {isOpen.value && <Review close={close} />}
    </section>
  );
}

function Review({ close }: { readonly close: () => void }) {
  const { value: edits } = pendingEdits;
  return (
    <Modal title="Save as one transaction?" close={close}>
      <ul class="list key-list">
        {edits.map(({ key, value, base }) => (
          <li key={key}>
            <span>
              <code>{displayLine(key)}</code> <ValueChange change={{ key, value, previous: base?.value }} />
            </span>
            <button
              type="button"
              class="text"
              aria-label={`Discard the change of ${displayLine(key)}`}
              onClick={() => removePendingEdit(key)}
            >
              Discard
            </button>
          </li>
        ))}
      </ul>
      <SaveForm
        writes={edits}
        label="Save"
        onConflict={(latest) => {
          const bases = new Map(edits.map((edit, index) => [edit, latest[index]]));
          pendingEdits.value = pendingEdits.value.map((edit) =>
            bases.has(edit) ? { ...edit, base: bases.get(edit) } : edit,
          );
        }}
        onSaved={() => {
          pendingEdits.value = pendingEdits.value.filter((edit) => !edits.includes(edit));
        }}
        close={close}
      />
    </Modal>
  );
}
