import { signal } from '@preact/signals';
import type { ByteString } from '../lib/index.ts';
import { displayLine } from './api/bytes.ts';
import type { KeyValue, KeyWrite } from './api/kv.ts';
import { dropSuspendedDrafts, hasDrafts } from './typed-text.tsx';

export interface Edit extends KeyWrite {
  readonly base: KeyValue | undefined;
  /** Another client has changed the key since editing began. `base` is that client's version. */
  readonly hasConflict?: boolean | undefined;
}

/** Bases edits on the current versions of their keys, and marks those whose keys have changed. */
export function rebase(edits: readonly Edit[], current: readonly (KeyValue | undefined)[]): readonly Edit[] {
  return edits.map((edit, index) =>
    current[index]?.modRevision === edit.base?.modRevision
      ? edit
      : { ...edit, base: current[index], hasConflict: true },
  );
}

/** The edits that will be saved as one transaction. They may contain secrets, so they are only kept in memory. */
export const pendingEdits = signal<readonly Edit[]>([]);

/** The message of that transaction. */
export const pendingMessage = signal('');

export function pendingEditOf(key: ByteString): Edit | undefined {
  return pendingEdits.value.find((edit) => edit.key === key);
}

export function removePendingEdit(key: ByteString): void {
  pendingEdits.value = pendingEdits.value.filter((edit) => edit.key !== key);
  if (pendingEdits.value.length === 0) pendingMessage.value = '';
}

/** Removes an edit from the transaction, if the user confirms that. */
export function discardPendingEdit(key: ByteString): void {
  if (confirm(`Discard the unsaved change of ${displayLine(key)}?`)) removePendingEdit(key);
}

/** Replaces the edit of the key `replaces`, and an earlier one of the same key, which a transaction may write only once. */
export function addPendingEdit(edit: Edit, replaces: ByteString, message: string): void {
  pendingMessage.value = [pendingMessage.value, message].filter((text) => text !== '').join('; ');
  pendingEdits.value = [
    ...pendingEdits.value.filter(({ key }) => key !== edit.key && key !== replaces),
    edit,
  ];
}

/** Whether leaving the page would lose pending edits or typed text. */
export function hasUnsaved(): boolean {
  return pendingEdits.value.length > 0 || hasDrafts();
}

/** Drops what would outlast its form, so that the page can be loaded for another user without a question. */
export function dropUnsaved(): void {
  pendingEdits.value = [];
  dropSuspendedDrafts();
}

/** Asks before the tab is closed or reloaded with pending edits or typed text. */
export function guardPendingEdits(): void {
  addEventListener('beforeunload', (event) => {
    if (hasUnsaved()) event.preventDefault();
  });
}
