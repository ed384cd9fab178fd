// Protects what the user has typed but not saved. It may be a secret, so it is only kept in memory.

import { type Signal, signal } from '@preact/signals';
import { useLayoutEffect, useMemo } from 'preact/hooks';
import { needsSignIn } from './state.ts';

/** Marks its place in the page as having typed text, for as long as it is rendered. */
export function TypedText() {
  return <span hidden data-typed />;
}

function hasTypedText(scope: ParentNode): boolean {
  return scope.querySelector('[data-typed]') !== null;
}

/** Asks the user if there is typed text. Returns whether the scope may be closed. */
export function mayDiscard(scope: ParentNode = document): boolean {
  return !hasTypedText(scope) || confirm('Discard what you have typed?');
}

/** Closes its dialog, or else the page's editor. Asks first if that has typed text. */
export function CancelButton({
  close,
  label = 'Cancel',
}: {
  readonly close: () => void;
  readonly label?: string;
}) {
  return (
    <button
      type="button"
      onClick={({ currentTarget }) => {
        if (mayDiscard(currentTarget.closest('dialog') ?? document)) close();
      }}
    >
      {label}
    </button>
  );
}

/** The state of the forms that an expired session has closed. Another user gets a newly loaded page. */
const suspended = new Map<string, Signal<unknown>>();

/** Whether the page has typed text, also in a form that waits for its user to sign in again. */
export function hasDrafts(): boolean {
  return suspended.size > 0 || hasTypedText(document);
}

export function dropSuspendedDrafts(): void {
  suspended.clear();
}

/** Like `useSignal`, but if the session expires, the next component with this `id` continues with the value. */
export function useDraft<Value>(id: string, initial: Value): Signal<Value> {
  const draft = useMemo(() => (suspended.get(id) as Signal<Value> | undefined) ?? signal(initial), []);
  useLayoutEffect(() => {
    suspended.delete(id);
    return () => {
      if (needsSignIn.peek() && draft.peek() !== initial) suspended.set(id, draft);
    };
  }, [id]);
  return draft;
}
