// The optional message that says why a change is made.

import { type Signal, signal } from '@preact/signals';
import { useId } from 'preact/hooks';
import { changeMessageProblem, MESSAGE_NOT_KEPT } from '../../../lib/index.ts';
import { capitalize } from '../../model/text.ts';
import { isSaving } from '../../saving.ts';

export function MessageField({ message }: { readonly message: Signal<string> }) {
  const id = useId();
  const problem = changeMessageProblem(message.value);
  return (
    <div class="field">
      <label class="field">
        Message (optional)
        <input
          autocomplete="off"
          aria-describedby={id}
          aria-invalid={problem !== undefined}
          readOnly={isSaving.value}
          value={message.value}
          onInput={(event) => {
            message.value = event.currentTarget.value;
          }}
        />
      </label>
      <small id={id} class={problem === undefined ? undefined : 'failed'}>
        {problem === undefined
          ? 'Why you make this change. Whoever sees the change sees this text too.'
          : `${capitalize(problem)}.`}
      </small>
    </div>
  );
}

const warning = signal('');

/** Tells the user if the message of a saved change wasn't stored, or if that isn't known. */
export function reportMessage(message: string, isKept: boolean | undefined): void {
  if (message === '' || isKept === true) warning.value = '';
  else if (isKept === false) warning.value = `Saved, but ${MESSAGE_NOT_KEPT}.`;
  else
    warning.value =
      "Saved, but the host hasn't confirmed the message. The history shows it if it was stored.";
}

/** Shows that report, which outlasts the form. */
export function MessageWarning() {
  if (warning.value === '') return null;
  return (
    <p class="row message-warning" role="alert">
      <span class="warning">{warning.value}</span>
      <button
        type="button"
        onClick={() => {
          warning.value = '';
        }}
      >
        Dismiss
      </button>
    </p>
  );
}
