import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import type { ByteString } from '../../lib/index.js';
import { isMasked, overlapsSensitive, setMasked } from '../masking.js';
import { inLine } from '../model/bytes.js';

/** The same for every value, so that it doesn't show the length. */
export const MASK = '••••••';

interface ShortValueProps {
  readonly name: ByteString;
  readonly value: ByteString;
  readonly max?: number;
}

/** The value of a key in one line, or a button that shows it. */
export function ShortValue({ name, value, max }: ShortValueProps) {
  if (!isMasked(name)) return <code>{inLine(value, max)}</code>;
  const label = `Show the value of ${inLine(name)}`;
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

/** Shows its children unless the values of the key are masked. */
export function MaskedKey({
  name,
  children,
}: {
  readonly name: ByteString;
  readonly children?: ComponentChildren;
}) {
  if (!isMasked(name)) return <>{children}</>;
  return (
    <p class="row value">
      <code>{MASK}</code>
      <button type="button" onClick={() => setMasked(name, false)}>
        Show value
      </button>
      <span class="soft">It may be used in a sensitive file.</span>
    </p>
  );
}

interface MaskedDiffProps {
  /** What the template of the file may read. */
  readonly subtrees: readonly string[] | undefined;
  readonly children: ComponentChildren;
}

/** For the diff of a file that isn't sensitive itself, but may use the same keys as one that is. */
export function MaskedDiff({ subtrees = [], children }: MaskedDiffProps) {
  const isAsked = useSignal(false);
  if (isAsked.value || !overlapsSensitive(subtrees)) return <>{children}</>;
  return (
    <p class="row">
      <button
        type="button"
        onClick={() => {
          isAsked.value = true;
        }}
      >
        Show diff
      </button>
      <span class="soft">It may contain values that a sensitive file uses too.</span>
    </p>
  );
}
