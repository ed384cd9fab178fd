import { signal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { ByteString } from '../../../lib/index.js';
import { withoutReserved } from '../../../lib/index.js';
import { CallError, CODE } from '../../api/gateway.js';
import { type Change, changesOf, type KeyValue, rangeOf } from '../../api/messages.js';
import { inLine } from '../../model/bytes.js';
import { connection, hosts, session } from '../../state.js';
import { useLoaded } from '../loaded.js';
import { ShortValue } from '../masked.js';
import { Time } from '../time.js';
import { Save } from './save.js';

/** The revision whose changes the user wants to undo. */
const undoing = signal<number | undefined>(undefined);

interface UndoButtonProps {
  readonly change: { readonly key: ByteString; readonly revision: number };
  /** Whether the button stands in a table. */
  readonly isPlain?: boolean;
}

/** Nothing for whoever may not write the key. */
export function UndoButton({ change: { key, revision }, isPlain = false }: UndoButtonProps) {
  if (session.value?.rights.allows('write', key) !== true) return null;
  return (
    <button
      type="button"
      class={isPlain ? 'text' : undefined}
      disabled={connection.value.state !== 'live'}
      onClick={() => {
        undoing.value = revision;
      }}
    >
      {isPlain || hosts.value.length < 2 ? 'Undo…' : 'Undo on all hosts…'}
    </button>
  );
}

export function UndoDialog() {
  const { value: revision } = undoing;
  return revision === undefined ? null : <Dialog key={revision} revision={revision} />;
}

function Dialog({ revision }: { readonly revision: number }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const { value: found, failure } = useLoaded(() => load(revision), []);
  const at = found?.changes[0]?.at;
  const close = () => {
    undoing.value = undefined;
  };
  return (
    <dialog ref={dialog} aria-labelledby="undo" onClose={close}>
      <h2 id="undo">
        Undo the change{' '}
        {at === undefined ? (
          `in revision ${revision.toLocaleString('en')}`
        ) : (
          <>
            of <Time at={at} />
          </>
        )}
        ?
      </h2>
      {failure !== '' && <p class="bad">{failure}</p>}
      {found !== undefined && <Undo {...found} revision={revision} close={close} />}
      {found === undefined && (
        <p class="row">
          {failure === '' && <span class="soft">Loading …</span>}
          <button type="button" onClick={close}>
            Cancel
          </button>
        </p>
      )}
    </dialog>
  );
}

/** As many keys as etcd changes in one transaction, unless it is configured otherwise. */
const MAX_KEYS = 128;

interface Undoable {
  /** Everything that the revision has changed, as far as the user may read it. */
  readonly changes: readonly Change[];
  /** The keys as they are now, in the same order. */
  readonly current: readonly (KeyValue | undefined)[];
}

/** Fails if the page can't undo it. */
async function load(revision: number): Promise<Undoable> {
  const rights = session.value?.rights;
  const ranges = (rights?.readable ?? []).flatMap(withoutReserved);
  const pages = await Promise.all(ranges.map((range) => changesOf(range, MAX_KEYS + 1, undefined, revision)));
  const changes = pages.flatMap((page) => page.changes).filter((change) => change.revision === revision);
  const foreign = changes.find(({ key }) => rights?.allows('write', key) !== true);
  const obstacle =
    changes.length === 0
      ? 'the history of this revision was compacted'
      : changes.length > MAX_KEYS
        ? `it has changed more than ${MAX_KEYS} keys: use confetctl rollback`
        : foreign && `it has also changed ${inLine(foreign.key)}, which you may not write`;
  if (obstacle !== undefined) throw new CallError(CODE.cancelled, obstacle);
  const found = await Promise.all(changes.map(({ key }) => rangeOf({ key, end: '' })));
  return { changes, current: found.map(({ pairs }) => pairs[0]) };
}

interface UndoProps extends Undoable {
  readonly revision: number;
  readonly close: () => void;
}

function Undo({ changes, current, revision, close }: UndoProps) {
  const bases = useSignal(current);
  return (
    <>
      <ul>
        {changes.map(({ key, value, previous }, at) => {
          const now = bases.value[at];
          const isNewer = value === undefined ? now !== undefined : now?.modRevision !== revision;
          return (
            <li key={key}>
              <code>{inLine(key)}</code> {previous === undefined ? 'is removed again' : 'goes back to '}
              {previous !== undefined && <ShortValue name={key} value={previous} />}
              {isNewer && <b class="bad"> although it was changed again since</b>}
            </li>
          );
        })}
      </ul>
      <Save
        writes={changes.map(({ key, previous }, at) => ({ key, value: previous, known: bases.value[at] }))}
        label="Undo"
        onConflict={(now) => {
          bases.value = now;
        }}
        close={close}
      />
    </>
  );
}
