import { displayLine } from '../../api/bytes.ts';
import type { Edit } from '../../pending-edits.ts';
import { ShortValue } from '../masked.tsx';

/** Lists the edits that would overwrite another client's change. Renders nothing if there are none. */
export function ConflictAlert({ edits }: { readonly edits: readonly Edit[] }) {
  const conflicts = edits.filter(({ hasConflict }) => hasConflict);
  if (conflicts.length === 0) return null;
  return (
    <div class="alert" role="alert">
      <b>Not saved: someone else has changed {edits.length === 1 ? 'this key' : 'a key'} in the meantime.</b>{' '}
      Saving again overwrites that change.
      {conflicts.map(({ key, value, lease = '0', base }) => (
        <p key={key}>
          <code>{displayLine(key)}</code> {base === undefined ? 'no longer exists' : 'is now '}
          {base === undefined &&
            value !== undefined &&
            lease === '0' &&
            '. Saving again creates it without a lease.'}
          {base !== undefined && (
            <>
              <ShortValue name={key} value={base.value} />, revision {base.modRevision.toLocaleString('en')}
            </>
          )}
        </p>
      ))}
    </div>
  );
}
