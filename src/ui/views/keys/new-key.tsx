import { ALL_RESERVED, isInRange } from '../../../lib/index.ts';
import { mayEdit } from '../../api/access.ts';
import { decodeUtf8, encodeUtf8 } from '../../api/bytes.ts';
import { readRange } from '../../api/kv.ts';
import { type Edit, pendingEditOf } from '../../pending-edits.ts';
import { linkTo, selectedKey } from '../../route.ts';
import { isSaving } from '../../saving.ts';
import { session } from '../../state.ts';
import { TypedText, useDraft } from '../../typed-text.tsx';
import { useAsync } from '../hooks.ts';
import { KeyEditor } from './editor.tsx';
import { Modal } from './modal.tsx';

const DEBOUNCE_MS = 200;

interface NewKeyDialogProps {
  /** The new key of the pending transaction that is to be corrected. */
  readonly pending?: Edit;
  readonly close: () => void;
}

export function NewKeyDialog({ pending, close }: NewKeyDialogProps) {
  // A new key is often a sibling of the selected one.
  const initialName = decodeUtf8(pending?.key ?? selectedKey.value?.replace(/[^/]*$/, '') ?? '/') ?? '/';
  const typed = useDraft<string | undefined>('new key', undefined);
  const text = typed.value ?? initialName;
  const name = encodeUtf8(text);
  const range = { key: name, end: '' };
  const access = session.value?.access;
  const existing = useAsync(
    async () =>
      name !== '' && access?.allows('read', name) === true && (await readRange(range, 1, true)).count > 0,
    [name],
    DEBOUNCE_MS,
  );
  const findProblem = () => {
    if (name === '' || (typed.value ?? pending) === undefined) return 'Enter the name of the key';
    if (isInRange(range, ALL_RESERVED)) return 'This directory is reserved for confetd';
    if (!mayEdit(access, name)) return 'You need permission to read and write this key';
    if (name !== pending?.key && pendingEditOf(name) !== undefined)
      return 'This key already has an unsaved change';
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
          readOnly={isSaving.value}
          value={text}
          onInput={(event) => {
            typed.value = event.currentTarget.value;
          }}
        />
      </label>
      {text !== initialName && <TypedText />}
      <KeyEditor
        name={name}
        base={undefined}
        hasConflict={name === pending?.key && pending.hasConflict}
        initial={pending?.value ?? ''}
        problem={findProblem()}
        isInDialog
        onSaved={() => location.assign(linkTo({ view: 'keys', key: name }).href)}
        replaces={pending?.key}
        close={close}
      />
    </Modal>
  );
}
