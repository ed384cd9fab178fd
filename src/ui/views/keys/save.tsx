import { useSignal } from '@preact/signals';
import { compareAndSwap, type KeyValue, type KeyWrite } from '../../api/kv.js';
import { fetchPreview } from '../../api/render.js';
import { displayLine } from '../../model/bytes.js';
import { connection } from '../../state.js';
import { ErrorAlert } from '../controls.js';
import { useAction, useAsync } from '../hooks.js';
import { ShortValue } from '../masked.js';
import { ChangePreview, hostsWithFiles } from './preview.js';

interface SaveFormProps {
  /** The pending writes, each with the version of the key that it is based on. */
  readonly writes: readonly KeyWrite[];
  /** The label of the submit button, such as "Save". */
  readonly label: string;
  /** Called after a conflicting write by another client, with the current versions of the keys. */
  readonly onConflict: (current: readonly (KeyValue | undefined)[]) => void;
  readonly close: () => void;
}

const DEBOUNCE_MS = 300;

/** Previews how writes would change the files, and commits them with a compare-and-swap. */
export function SaveForm({ writes, label, onConflict, close }: SaveFormProps) {
  const conflict = useSignal<readonly (KeyValue | undefined)[] | undefined>(undefined);
  // The inputs include each key's base, so the preview is refreshed after a conflict.
  const result = useAsync(() => fetchPreview(writes), [JSON.stringify(writes)], DEBOUNCE_MS);
  const { isBusy, error, run } = useAction(async () => {
    const current = await compareAndSwap(writes);
    if (current === undefined) return close();
    conflict.value = current;
    onConflict(current);
  });
  const { length: hostCount } = hostsWithFiles(
    (result.isCurrent && result.error === '' && result.value?.files) || [],
  );
  return (
    <form
      class="save"
      onSubmit={(event) => {
        event.preventDefault();
        run();
      }}
    >
      {conflict.value !== undefined && <ConflictAlert writes={writes} current={conflict.value} />}
      <ErrorAlert text={error} />
      <ChangePreview result={result} writes={writes} />
      <p class="row">
        <button
          type="submit"
          class="primary"
          disabled={!result.isCurrent || isBusy || connection.value.state !== 'live'}
        >
          {label}
          {hostCount > 1 && ` and change ${hostCount} hosts`}
        </button>
        <button type="button" onClick={close}>
          Cancel
        </button>
        <small>
          Saves only if no one else has changed the {writes.length > 1 ? 'keys' : 'key'} in the meantime
        </small>
      </p>
    </form>
  );
}

function ConflictAlert({
  writes,
  current,
}: { readonly current: readonly (KeyValue | undefined)[] } & Pick<SaveFormProps, 'writes'>) {
  return (
    <div class="alert" role="alert">
      <b>Not saved: someone else has changed {writes.length > 1 ? 'a key' : 'this key'} in the meantime.</b>{' '}
      Review the updated preview before saving again.
      {writes.map(({ key }, index) => {
        const latest = current[index];
        return (
          <p key={key}>
            <code>{displayLine(key)}</code> {latest === undefined ? 'no longer exists' : 'is now '}
            {latest !== undefined && (
              <>
                <ShortValue name={key} value={latest.value} />, revision{' '}
                {latest.modRevision.toLocaleString('en')}
              </>
            )}
          </p>
        );
      })}
    </div>
  );
}
