import { useMemo } from 'preact/hooks';
import { TEMPLATES_DIRECTORY } from '../../lib/index.ts';
import { displayLine } from '../api/bytes.ts';
import type { HistoryChange } from '../api/history.ts';
import { isMasked } from '../masking.ts';
import { diffValues } from '../model/diff.ts';
import { Diff } from './diff.tsx';
import { MaskedValue, ShortValue } from './masked.tsx';

/** Longer values are truncated, and their change is shown as a diff. */
const MAX_VALUE_BYTES = 60;

interface Props {
  readonly change: Pick<HistoryChange, 'key' | 'value' | 'previous'>;
}

/** Shows the old and the new value. For a template or a long value, also show {@link ValueDiff}. */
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

/** Whether {@link ValueChange} leaves a part of the change out. A masked value doesn't reveal that it is long. */
export function needsDiff({ key, value = '', previous = '' }: Props['change']): boolean {
  const isCut = (side: string) => side.length > MAX_VALUE_BYTES || side.includes('\n');
  return (
    key.startsWith(TEMPLATES_DIRECTORY) || ([value, previous].some(isCut) && !isMasked(key, value, previous))
  );
}

/** Shows the change of a stored template or of a long value. Renders nothing for any other change. */
export function ValueDiff({ change }: Props) {
  const { key, value, previous } = change;
  const lines = useMemo(() => diffValues(previous, value), [previous, value]);
  if (!needsDiff(change)) return null;
  const name = displayLine(key);
  return (
    <div class="preview">
      <code>{name}</code>
      {isMasked(key, value, previous) ? (
        <MaskedValue name={key} value={`${previous}${value}`} />
      ) : (
        <Diff label={`Change of ${name}`} lines={lines} />
      )}
    </div>
  );
}
