import { useSignal } from '@preact/signals';
import type { KeyValue } from '../../api/messages.js';
import { previewOf } from '../../api/preview.js';
import { type KeyWrite, write } from '../../api/write.js';
import { inLine } from '../../model/bytes.js';
import { connection } from '../../state.js';
import { Refusal, useAction } from '../action.js';
import { useLoaded } from '../loaded.js';
import { ShortValue } from '../masked.js';
import { Effect, hostsWith } from './effect.js';

interface SaveProps {
  /** What the user wants to write, and the keys as he has seen them. */
  readonly writes: readonly KeyWrite[];
  /** What the button says, such as "Save". */
  readonly label: string;
  /** Called when somebody else was faster, with the keys as they are now. */
  readonly onConflict: (current: readonly (KeyValue | undefined)[]) => void;
  readonly close: () => void;
}

/** Time without typing after which a preview is requested. */
const TYPING_MS = 300;

/** Shows which files some writes would change, and makes them if nobody else has changed the keys. */
export function Save({ writes, label, onConflict, close }: SaveProps) {
  const changed = useSignal<readonly (KeyValue | undefined)[] | undefined>(undefined);
  // A value that somebody else has saved is another base for the preview.
  const look = useLoaded(() => previewOf(writes), [JSON.stringify(writes)], TYPING_MS);
  const { isBusy, refusal, run } = useAction(async () => {
    const current = await write(writes);
    if (current === undefined) return close();
    changed.value = current;
    onConflict(current);
  });
  const { length: hosts } = hostsWith((look.isCurrent && look.failure === '' && look.value?.files) || []);
  return (
    <form
      class="save"
      onSubmit={(event) => {
        event.preventDefault();
        run();
      }}
    >
      {changed.value !== undefined && <Conflict writes={writes} current={changed.value} />}
      <Refusal text={refusal} />
      <Effect look={look} writes={writes} />
      <p class="row">
        <button
          type="submit"
          class="main"
          disabled={!look.isCurrent || isBusy || connection.value.state !== 'live'}
        >
          {label}
          {hosts > 1 && ` and change ${hosts} hosts`}
        </button>
        <button type="button" onClick={close}>
          Cancel
        </button>
        <small>
          Saves only if nobody else has changed the {writes.length > 1 ? 'keys' : 'key'} meanwhile
        </small>
      </p>
    </form>
  );
}

function Conflict({
  writes,
  current,
}: { readonly current: readonly (KeyValue | undefined)[] } & Pick<SaveProps, 'writes'>) {
  return (
    <div class="note" role="alert">
      <b>Not saved: somebody else has changed {writes.length > 1 ? 'a key' : 'this key'} meanwhile.</b> Look
      at the preview again, and save if it is still right.
      {writes.map(({ key }, at) => {
        const now = current[at];
        return (
          <p key={key}>
            <code>{inLine(key)}</code> {now === undefined ? "doesn't exist now" : 'is now '}
            {now !== undefined && (
              <>
                <ShortValue name={key} value={now.value} />, revision {now.modRevision.toLocaleString('en')}
              </>
            )}
          </p>
        );
      })}
    </div>
  );
}
