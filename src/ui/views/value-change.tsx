import type { HistoryChange } from '../api/history.ts';
import { ShortValue } from './masked.tsx';

/** Longer values are truncated; the key's own view shows them in full. */
const MAX_VALUE_BYTES = 60;

/** Shows the old and the new value. */
export function ValueChange({
  change: { key, value, previous },
}: {
  readonly change: Pick<HistoryChange, 'key' | 'value' | 'previous'>;
}) {
  const side = (bytes: string | undefined, absent: string) => {
    if (bytes === undefined) return <i>{absent}</i>;
    return <ShortValue name={key} value={bytes} maxBytes={MAX_VALUE_BYTES} />;
  };
  return (
    <span class="muted">
      {side(previous, 'new')} → {side(value, 'deleted')}
    </span>
  );
}
