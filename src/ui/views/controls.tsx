import type { Signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';

/** Shows an error message; renders nothing for ''. */
export function ErrorAlert({ text }: { readonly text: string }) {
  if (text === '') return null;
  return (
    <p class="alert" role="alert">
      {text}
    </p>
  );
}

/** Returns a handler that sets a signal. */
export function setTo<Value>(target: Signal<Value>, value: NoInfer<Value>): () => void {
  return () => {
    target.value = value;
  };
}

interface ToggleProps {
  readonly isOpen: Signal<boolean>;
  readonly class?: string;
  readonly children: ComponentChildren;
}

/** A button that shows and hides something. */
export function Toggle({ isOpen, class: className = 'text', children }: ToggleProps) {
  return (
    <button
      type="button"
      class={className}
      aria-expanded={isOpen.value}
      onClick={setTo(isOpen, !isOpen.value)}
    >
      {children}
    </button>
  );
}

/** Whether a key press may be a shortcut of the browser. */
export function hasModifier({ ctrlKey, metaKey, altKey }: KeyboardEvent): boolean {
  return ctrlKey || metaKey || altKey;
}

interface SearchProps {
  /** The placeholder, which is also the accessible name. */
  readonly label: string;
  readonly text: Signal<string>;
}

/** The search field, which the shortcut "/" focuses. */
export function Search({ label, text }: SearchProps) {
  return (
    <label class="search">
      <input
        type="search"
        placeholder={label}
        aria-label={label}
        value={text.value}
        onInput={(event) => {
          text.value = event.currentTarget.value;
        }}
      />
    </label>
  );
}
