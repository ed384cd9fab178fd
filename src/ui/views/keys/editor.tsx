import type { Signal } from '@preact/signals';
import type { ByteString } from '../../../lib/index.ts';
import { decodeUtf8, encodeUtf8 } from '../../api/bytes.ts';
import type { KeyValue } from '../../api/kv.ts';
import { isMasked } from '../../masking.ts';
import { diffValues } from '../../model/diff.ts';
import { whyNotEditable } from '../../model/editable.ts';
import { formatJson, isJsonDocument } from '../../model/json.ts';
import { withLineEnding } from '../../model/line-endings.ts';
import { MAX_TXN_KEYS } from '../../model/transactions.ts';
import { addPendingEdit, type Edit, pendingEditOf, pendingEdits } from '../../pending-edits.ts';
import { isSaving } from '../../saving.ts';
import { CancelButton, TypedText, useDraft } from '../../typed-text.tsx';
import { setTo } from '../controls.tsx';
import { Diff } from '../diff.tsx';
import { MaskedValue, ShortValue } from '../masked.tsx';
import { needsDiff } from '../value-change.tsx';
import { ConflictAlert } from './conflict.tsx';
import { LeaseChange } from './lease-change.tsx';
import { SaveForm } from './save.tsx';
import { ValueField } from './value-field.tsx';

interface KeyEditorProps {
  readonly name: ByteString;
  /** The version of the key when editing began; undefined if the key didn't exist. */
  readonly base: KeyValue | undefined;
  /** Whether `base` has already been replaced after a conflict. */
  readonly hasConflict?: boolean | undefined;
  /** The value to begin with; undefined to delete the key. One that a textarea can't hold is saved as it is. */
  readonly initial: ByteString | undefined;
  /** The lease of the version that is being restored. Undefined keeps the key's lease. */
  readonly lease?: string | undefined;
  /** Why nothing can be saved under this name. */
  readonly problem?: string | undefined;
  /** In a dialog, the editor has a visible label, and leaves the focus to the field before it. */
  readonly isInDialog?: boolean;
  readonly onSaved?: () => void;
  /** The key of the pending edit that this one replaces, if the name may have changed. */
  readonly replaces?: ByteString | undefined;
  readonly close: () => void;
}

/**
 * Edits or deletes a key. Previews the change, and saves it only if the key hasn't been modified in the meantime. Once
 * there is a pending transaction, every edit goes into it.
 */
export function KeyEditor(props: KeyEditorProps) {
  const { name, initial, lease, problem, isInDialog = false, onSaved, replaces = name, close } = props;
  const id = isInDialog ? 'dialog' : name;
  const whyFixed = whyNotEditable(initial ?? '');
  const initialText = whyFixed === undefined ? (decodeUtf8(initial ?? '') ?? '') : '';
  const text = useDraft(`value ${id}`, initialText);
  const message = useDraft(`message ${id}`, '');
  /** The edit after its last conflict. The name of a new key may have changed since. */
  const rebased = useDraft<Edit | undefined>(`conflict ${id}`, undefined);
  const { base, hasConflict } = rebased.value?.key === name ? rebased.value : props;
  const value = initial === undefined || whyFixed !== undefined ? initial : encodeUtf8(text.value);
  const edit: Edit = { key: name, value, lease, base, hasConflict };
  // An editor that starts empty reveals no stored value, so it needs no mask.
  const isHidden = isMasked(name, initial) && initial !== undefined && initial !== '';
  const { length: pendingCount } = pendingEdits.value;
  const isFull = pendingCount >= MAX_TXN_KEYS && pendingEditOf(replaces) === undefined;
  const validationError =
    problem ??
    (value === base?.value && (lease === undefined || lease === base?.lease)
      ? 'Nothing has changed yet'
      : isFull
        ? `A transaction has at most ${MAX_TXN_KEYS} keys: save it first`
        : undefined);
  const addButton = (
    <button
      type="button"
      class={pendingCount > 0 ? 'primary' : undefined}
      onClick={() => {
        addPendingEdit(edit, replaces, message.value);
        close();
      }}
    >
      Add to transaction
    </button>
  );
  return (
    <>
      {(text.value !== initialText || message.value !== '') && <TypedText />}
      {value === undefined && <p class="value">The key will be deleted.</p>}
      {isHidden && <MaskedValue name={name} value={initial} />}
      {value !== undefined && !isHidden && (
        <>
          {whyFixed === undefined ? (
            <ValueField text={text} isInDialog={isInDialog} />
          ) : (
            <p class="value">
              <ShortValue name={name} value={value} /> {whyFixed}, so it can only be saved as it is.
            </p>
          )}
          <LeaseChange lease={lease} base={base} />
          {whyFixed === undefined && <JsonTools text={text} stored={base?.value} />}
        </>
      )}
      {/* A short value needs no diff of its own: the preview of the files shows the change. */}
      {validationError === undefined &&
        !isMasked(name, base?.value, value) &&
        needsDiff({ key: name, value, previous: base?.value }) && (
          <Diff label="The change" lines={diffValues(base?.value, value)} />
        )}
      {validationError !== undefined || pendingCount > 0 ? (
        <>
          <ConflictAlert edits={[edit]} />
          <p class="row value">
            {validationError === undefined && addButton}
            <CancelButton close={close} />
            <small role="status">
              {validationError ?? 'It is previewed and saved with the other unsaved changes'}
            </small>
          </p>
        </>
      ) : (
        <SaveForm
          writes={[edit]}
          message={message}
          label={value === undefined ? 'Delete the key' : 'Save'}
          onConflict={([latest]) => {
            rebased.value = latest;
          }}
          onSaved={onSaved}
          close={close}
        >
          {addButton}
        </SaveForm>
      )}
    </>
  );
}

interface JsonToolsProps {
  readonly text: Signal<string>;
  readonly stored: ByteString | undefined;
}

/** The editor saves exactly what it shows, so it formats JSON only on a click. */
function JsonTools({ text: draft, stored = '' }: JsonToolsProps) {
  const { value: text } = draft;
  if (text.length > MAX_BYTES) return null;
  if (!isJsonDocument(text))
    return isJsonDocument(decodeUtf8(stored) ?? '') ? (
      <p class="value warning">The stored value is JSON, but this one isn't.</p>
    ) : null;
  const formatted = formatJson(text) ?? text;
  if (formatted === withLineEnding(text, '\n')) return null;
  return (
    <p class="value">
      <button type="button" class="text" disabled={isSaving.value} onClick={setTo(draft, formatted)}>
        Format JSON
      </button>
    </p>
  );
}

/** Larger than any stored value that the editor accepts. */
const MAX_BYTES = 100_000;
