import { useSignal } from '@preact/signals';
import { isInRange, RESERVED } from '../../../lib/index.js';
import { decodeUtf8, encodeUtf8 } from '../../api/bytes.js';
import { readRange } from '../../api/kv.js';
import { pendingEditOf } from '../../pending-edits.js';
import { linkTo, selectedKey } from '../../route.js';
import { session } from '../../state.js';
import { useAsync } from '../hooks.js';
import { KeyEditor } from './editor.js';
import { Modal } from './modal.js';

const DEBOUNCE_MS = 200;

export function NewKeyDialog({ close }: { readonly close: () => void }) {
  // A new key is often a sibling of the selected one.
  const text = useSignal(decodeUtf8(selectedKey.value?.replace(/[^/]*$/, '') ?? '/') ?? '/');
  const isTouched = useSignal(false);
  const name = encodeUtf8(text.value);
  const range = { key: name, end: '' };
  const access = session.value?.access;
  const existing = useAsync(
    async () =>
      name !== '' && access?.allows('read', name) === true && (await readRange(range, 1, true)).count > 0,
    [name],
    DEBOUNCE_MS,
  );
  const findProblem = () => {
    if (name === '' || !isTouched.value) return 'Enter the name of the key';
    if (isInRange(range, RESERVED)) return 'This directory is reserved for confetd';
    if (access?.allows('write', name) !== true) return 'You may not write this key';
    if (pendingEditOf(name) !== undefined) return 'This key already has an unsaved change';
    return existing.isCurrent && existing.value === true ? 'This key already exists' : undefined;
  };
  return (
    <Modal title="New key" close={close}>
      <label class="field">
        Key
        <input
          spellcheck={false}
          autocomplete="off"
          autocapitalize="off"
          value={text.value}
          onInput={(event) => {
            text.value = event.currentTarget.value;
            isTouched.value = true;
          }}
        />
      </label>
      <KeyEditor
        name={name}
        base={undefined}
        text=""
        problem={findProblem()}
        isInDialog
        onSaved={() => location.assign(linkTo({ view: 'keys', key: name }).href)}
        close={close}
      />
    </Modal>
  );
}
