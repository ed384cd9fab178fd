// The optional message that says why a change is made.

import { type Signal, signal } from '@preact/signals';
import { useId } from 'preact/hooks';
import { changeMessageProblem, MESSAGE_NOT_KEPT } from '../../../lib/index.ts';
import { capitalize } from '../../model/text.ts';
import { isSaving, type Outcome } from '../../saving.ts';
import { setTo } from '../controls.tsx';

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

/** Tells the user if a change needed no write, if its message wasn't stored, or if that isn't known. */
export function reportSave(message: string, outcome: Exclude<Outcome, { type: 'conflict' | 'lost' }>): void {
  if (outcome.type === 'already stored')
    warning.value =
      'Nothing was written, because the same change was stored meanwhile. The history shows its author and its message.';
  else if (message === '' || outcome.isMessageKept === true) warning.value = '';
  else if (outcome.isMessageKept === false) warning.value = `Saved, but ${MESSAGE_NOT_KEPT}.`;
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
      <button type="button" onClick={setTo(warning, '')}>
        Dismiss
      </button>
    </p>
  );
}
