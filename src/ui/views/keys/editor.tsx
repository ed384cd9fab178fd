import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { ByteString } from '../../../lib/index.js';
import type { KeyValue } from '../../api/kv.js';
import { isMasked } from '../../masking.js';
import { displayMultiline, encodeUtf8 } from '../../model/bytes.js';
import { diffTexts } from '../../model/diff.js';
import { Diff } from '../diff.js';
import { MaskedKey } from '../masked.js';
import { SaveForm } from './save.js';

interface KeyEditorProps {
  readonly name: ByteString;
  /** The version of the key when editing began; undefined if the key didn't exist. */
  readonly base: KeyValue | undefined;
  /** The initial text of the editor; undefined to delete the key. */
  readonly text: string | undefined;
  readonly close: () => void;
}

/** Edits or deletes a key. Previews the change, and saves it only if the key hasn't been modified in the meantime. */
export function KeyEditor({ name, base: initialBase, text: initialText, close }: KeyEditorProps) {
  const text = useSignal(initialText);
  const base = useSignal(initialBase);
  const textarea = useRef<HTMLTextAreaElement>(null);
  useEffect(() => textarea.current?.focus(), []);
  const { value: current } = base;
  const value = text.value === undefined ? undefined : encodeUtf8(text.value);
  // An editor that starts empty reveals no stored value, so it needs no mask.
  const isHidden = isMasked(name) && initialText !== undefined && initialText !== '';
  return (
    <>
      {isHidden && <MaskedKey name={name} />}
      {text.value !== undefined && !isHidden && (
        <p class="value">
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
        </p>
      )}
      {value === current?.value ? (
        <p class="row">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <small>Nothing has changed yet</small>
        </p>
      ) : (
        <>
          {/* A single-line value needs no diff of its own: the preview of the files shows the change. */}
          {!isMasked(name) && `${current?.value}${value}`.includes('\n') && (
            <Diff label="The change" lines={diffTexts(displayValue(current?.value), displayValue(value))} />
          )}
          <SaveForm
            writes={[{ key: name, value, base: current }]}
            label={value === undefined ? 'Delete the key' : 'Save'}
            onConflict={([latest]) => {
              base.value = latest;
            }}
            close={close}
          />
        </>
      )}
    </>
  );
}

/** Larger than any value that the editor accepts. */
const MAX_BYTES = 100_000;

function displayValue(value: ByteString | undefined): string | undefined {
  return value === undefined ? undefined : displayMultiline(value, MAX_BYTES);
}
