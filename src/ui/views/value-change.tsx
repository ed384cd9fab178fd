import { TEMPLATES_DIRECTORY } from '../../lib/index.ts';
import { displayLine } from '../api/bytes.ts';
import type { HistoryChange } from '../api/history.ts';
import { isMasked } from '../masking.ts';
import { diffValues } from '../model/diff.ts';
import { Diff } from './diff.tsx';
import { MaskedValue, ShortValue } from './masked.tsx';

/** Longer values are truncated; the key's own view shows them in full. */
const MAX_VALUE_BYTES = 60;

interface Props {
  readonly change: Pick<HistoryChange, 'key' | 'value' | 'previous'>;
}

/** Shows the old and the new value. A template is too long for that: see {@link TemplateDiff}. */
export function ValueChange({ change: { key, value, previous } }: Props) {
  if (key.startsWith(TEMPLATES_DIRECTORY))
    return (
      <i class="muted">
        template {value === undefined ? 'deleted' : previous === undefined ? 'added' : 'changed'}
      </i>
    );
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

/** Shows how a stored template changes. Renders nothing for any other key. */
export function TemplateDiff({ change: { key, value, previous } }: Props) {
  if (!key.startsWith(TEMPLATES_DIRECTORY)) return null;
  const name = displayLine(key);
  return (
    <div class="preview">
      <code>{name}</code>
      {isMasked(key, value, previous) ? (
        <MaskedValue name={key} value={`${previous}${value}`} />
      ) : (
        <Diff label={`Change of ${name}`} lines={diffValues(previous, value)} />
      )}
    </div>
  );
}
