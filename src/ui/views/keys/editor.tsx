import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { ByteString } from '../../../lib/index.js';
import { decodeUtf8, displayMultiline, encodeUtf8 } from '../../api/bytes.js';
import type { KeyValue } from '../../api/kv.js';
import { isMasked } from '../../masking.js';
import { diffTexts } from '../../model/diff.js';
import { formatJson, isJsonDocument } from '../../model/json.js';
import { MAX_TXN_KEYS } from '../../model/transactions.js';
import { addPendingEdit, pendingEditOf, pendingEdits } from '../../pending-edits.js';
import { Diff } from '../diff.js';
import { MaskedValue } from '../masked.js';
import { SaveForm } from './save.js';

interface KeyEditorProps {
  readonly name: ByteString;
  /** The version of the key when editing began; undefined if the key didn't exist. */
  readonly base: KeyValue | undefined;
  /** The initial text of the editor; undefined to delete the key. */
  readonly text: string | undefined;
  /** Why nothing can be saved under this name. */
  readonly problem?: string | undefined;
  /** In a dialog, the editor has a visible label, and leaves the focus to the field before it. */
  readonly isInDialog?: boolean;
  readonly onSaved?: () => void;
  readonly close: () => void;
}

/**
 * Edits or deletes a key. Previews the change, and saves it only if the key hasn't been modified in the meantime. Once
 * there is a pending transaction, every edit goes into it.
 */
export function KeyEditor(props: KeyEditorProps) {
  const { name, text: initialText, problem, isInDialog = false, onSaved, close } = props;
  const text = useSignal(initialText);
  /** The version that was found by a conflict. The name of a new key may have changed since. */
  const conflict = useSignal<{ readonly name: ByteString; readonly base: KeyValue | undefined } | undefined>(
    undefined,
  );
  const textarea = useRef<HTMLTextAreaElement>(null);
  useEffect(() => {
    if (!isInDialog) textarea.current?.focus();
  }, []);
  const { base } = conflict.value?.name === name ? conflict.value : props;
  const value = text.value === undefined ? undefined : encodeUtf8(text.value);
  // An editor that starts empty reveals no stored value, so it needs no mask.
  const isHidden = isMasked(name, initialText) && initialText !== undefined && initialText !== '';
  const { length: pendingCount } = pendingEdits.value;
  const isFull = pendingCount >= MAX_TXN_KEYS && pendingEditOf(name) === undefined;
  const validationError =
    problem ??
    (value === base?.value
      ? 'Nothing has changed yet'
      : isFull
        ? `A transaction has at most ${MAX_TXN_KEYS} keys: save it first`
        : undefined);
  const addButton = (
    <button
      type="button"
      class={pendingCount > 0 ? 'primary' : undefined}
      onClick={() => {
        addPendingEdit({ key: name, value, base });
        close();
      }}
    >
      Add to transaction
    </button>
  );
  return (
    <>
      {isHidden && <MaskedValue name={name} value={initialText} />}
      {text.value !== undefined && !isHidden && (
        <>
          <label class="field value">
            {isInDialog && <span aria-hidden="true">Value</span>}
            <textarea
              rows={Math.min(20, text.value.split('\n').length + 1)}
              aria-label="Value"
              spellcheck={false}
              value={text.value}
              ref={textarea}
              onInput={(event) => {
                text.value = event.currentTarget.value;
              }}
            />
          </label>
          <JsonTools
            text={text.value}
            stored={base?.value}
            replace={(formatted) => {
              text.value = formatted;
            }}
          />
        </>
      )}
      {/* A single-line value needs no diff of its own: the preview of the files shows the change. */}
      {validationError === undefined &&
        !isMasked(name, base?.value, value) &&
        `${base?.value}${value}`.includes('\n') && (
          <Diff label="The change" lines={diffTexts(displayValue(base?.value), displayValue(value))} />
        )}
      {validationError !== undefined || pendingCount > 0 ? (
        <p class="row value">
          {validationError === undefined && addButton}
          <button type="button" onClick={close}>
            Cancel
          </button>
          <small role="status">
            {validationError ?? 'It is previewed and saved with the other unsaved changes'}
          </small>
        </p>
      ) : (
        <SaveForm
          writes={[{ key: name, value, base }]}
          label={value === undefined ? 'Delete the key' : 'Save'}
          onConflict={([latest]) => {
            conflict.value = { name, base: latest };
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
  readonly text: string;
  readonly stored: ByteString | undefined;
  readonly replace: (text: string) => void;
}

/** The editor saves exactly what it shows, so it formats JSON only on a click. */
function JsonTools({ text, stored = '', replace }: JsonToolsProps) {
  if (text.length > MAX_BYTES) return null;
  if (!isJsonDocument(text))
    return isJsonDocument(decodeUtf8(stored) ?? '') ? (
      <p class="value warning">The stored value is JSON, but this one isn't.</p>
    ) : null;
  const formatted = formatJson(text) ?? text;
  if (formatted === text) return null;
  return (
    <p class="value">
      <button type="button" class="text" onClick={() => replace(formatted)}>
        Format JSON
      </button>
    </p>
  );
}

/** Larger than any stored value that the editor accepts. */
const MAX_BYTES = 100_000;

function displayValue(value: ByteString | undefined): string | undefined {
  return value === undefined ? undefined : displayMultiline(value, MAX_BYTES);
}
