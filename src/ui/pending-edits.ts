import { signal } from '@preact/signals';
import type { ByteString } from '../lib/index.js';
import type { KeyValue, KeyWrite } from './api/kv.js';

export interface PendingEdit extends KeyWrite {
  readonly base: KeyValue | undefined;
}

/** The edits that will be saved as one transaction. They may contain secrets, so they are only kept in memory. */
export const pendingEdits = signal<readonly PendingEdit[]>([]);

export function pendingEditOf(key: ByteString): PendingEdit | undefined {
  return pendingEdits.value.find((edit) => edit.key === key);
}

export function removePendingEdit(key: ByteString): void {
  pendingEdits.value = pendingEdits.value.filter((edit) => edit.key !== key);
}

/** Replaces an earlier edit of the same key, because a transaction may write each key only once. */
export function addPendingEdit(edit: PendingEdit): void {
  pendingEdits.value = [...pendingEdits.value.filter(({ key }) => key !== edit.key), edit];
}

/** Asks before the tab is closed with pending edits. */
export function guardPendingEdits(): void {
  addEventListener('beforeunload', (event) => {
    if (pendingEdits.value.length > 0) event.preventDefault();
  });
}
