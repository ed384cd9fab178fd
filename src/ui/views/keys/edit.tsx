import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { ByteString } from '../../../lib/index.js';
import type { KeyValue } from '../../api/messages.js';
import { isMasked } from '../../masking.js';
import { encoded, inLines } from '../../model/bytes.js';
import { difference } from '../../model/diff.js';
import { Diff } from '../diff.js';
import { MaskedKey } from '../masked.js';
import { Save } from './save.js';

interface EditProps {
  readonly name: ByteString;
  /** The key as it was when the user began; undefined if it didn't exist. */
  readonly known: KeyValue | undefined;
  /** The proposed text; undefined to delete the key. */
  readonly text: string | undefined;
  readonly close: () => void;
}

/** Changes or deletes a key. Shows the change first, and saves it only if nobody else has changed the key. */
export function Edit({ name, known, text: proposed, close }: EditProps) {
  const text = useSignal(proposed);
  const base = useSignal(known);
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => field.current?.focus(), []);
  const { value: current } = base;
  const value = text.value === undefined ? undefined : encoded(text.value);
  // What the user types into an empty field is no stored value.
  const isHidden = isMasked(name) && proposed !== undefined && proposed !== '';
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
            ref={field}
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
          {/* A short value is easier to compare in the files. */}
          {!isMasked(name) && `${current?.value}${value}`.includes('\n') && (
            <Diff label="The change" lines={difference(shown(current?.value), shown(value))} />
          )}
          <Save
            writes={[{ key: name, value, known: current }]}
            label={value === undefined ? 'Delete the key' : 'Save'}
            onConflict={([now]) => {
              base.value = now;
            }}
            close={close}
          />
        </>
      )}
    </>
  );
}

/** Enough for every value that can be edited here. */
const MAX_BYTES = 100_000;

function shown(value: ByteString | undefined): string | undefined {
  return value === undefined ? undefined : inLines(value, MAX_BYTES);
}
