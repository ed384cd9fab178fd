import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import type { ByteString } from '../../lib/index.ts';
import { displayLine } from '../api/bytes.ts';
import { isMasked, overlapsSensitive, setMasked } from '../masking.ts';
import { setTo } from './controls.tsx';

/** Every value has the same mask, so that it doesn't reveal the value's length. */
export const MASK = '••••••';

interface ShortValueProps {
  readonly name: ByteString;
  readonly value: ByteString;
  readonly maxBytes?: number;
}

/** The start of a value's first line or, if the value is masked, a button that reveals it. */
export function ShortValue({ name, value, maxBytes = 200 }: ShortValueProps) {
  const shownBytes = value.slice(0, maxBytes).search(/\r?\n|$/);
  if (!isMasked(name, value))
    return value === '' ? <i>empty</i> : <code>{displayLine(value, shownBytes)}</code>;
  const label = `Show the value of ${displayLine(name)}`;
  return (
    <button
      type="button"
      class="text"
      aria-label={label}
      title={label}
      onClick={() => setMasked(name, false)}
    >
      <code>{MASK}</code>
    </button>
  );
}

/** Shows its children, the value of the key `name`, or else a mask and a button that reveals it. */
export function MaskedValue({
  name,
  value,
  children,
}: {
  readonly name: ByteString;
  readonly value: ByteString | undefined;
  readonly children?: ComponentChildren;
}) {
  if (!isMasked(name, value)) return <>{children}</>;
  return (
    <p class="row value">
      <code>{MASK}</code>
      <button type="button" onClick={() => setMasked(name, false)}>
        Show value
      </button>
      <span class="muted">It may be a secret, or used in a sensitive file.</span>
    </p>
  );
}

interface MaskedDiffProps {
  /** The subtrees that the file's template may read. */
  readonly subtrees: readonly string[] | undefined;
  /** The text of the button. */
  readonly label?: string;
  readonly children: ComponentChildren;
}

/**
 * Hides, until a click, the diff of a file that isn't sensitive itself but may use the same keys as a sensitive file.
 */
export function MaskedDiff({ subtrees = [], label = 'Show diff', children }: MaskedDiffProps) {
  const isRevealed = useSignal(false);
  if (isRevealed.value || !overlapsSensitive(subtrees)) return <>{children}</>;
  return (
    <p class="row">
      <button type="button" onClick={setTo(isRevealed, true)}>
        {label}
      </button>
      <span class="muted">It may contain values that a sensitive file uses too.</span>
    </p>
  );
}
