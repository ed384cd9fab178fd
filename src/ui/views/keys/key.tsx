import { useSignal } from '@preact/signals';
import type { ByteString } from '../../../lib/index.js';
import { inKeyRanges } from '../../../render/backends/index.js';
import { type Change, changesOf, type KeyValue, rangeOf } from '../../api/messages.js';
import { isSensitive, setMasked } from '../../masking.js';
import { decoded, inLine, inLines, isEditable } from '../../model/bytes.js';
import { linkTo } from '../../route.js';
import { changes, cluster, local, session } from '../../state.js';
import { ChangeTable, Older } from '../changes.js';
import { useLoaded } from '../loaded.js';
import { MaskedKey } from '../masked.js';
import { Edit } from './edit.js';

/** A change that the user is about to make. */
interface Proposal {
  readonly known: KeyValue | undefined;
  /** Undefined to delete the key. */
  readonly text: string | undefined;
}

/** Longer values are cut, since a browser takes seconds to lay out megabytes. */
const MAX_BYTES = 20_000;

/** One key: its value, the files that may use it, and its history. */
export function Key({ name }: { readonly name: ByteString }) {
  const proposal = useSignal<Proposal | undefined>(undefined);
  // Read again after each change of any key: the list of changes may lack those of a busy second.
  const newest = changes.value?.[0]?.revision;
  const saved = useSignal(0);
  const { value: found, failure } = useLoaded(() => rangeOf({ key: name, end: '' }), [newest, saved.value]);
  const pair = found?.pairs[0];
  const mayWrite = found !== undefined && session.value?.rights.allows('write', name) === true;
  const propose = (text: string | undefined) => {
    proposal.value = { known: pair, text };
  };
  return (
    <>
      <div>
        <a class="back" href="#keys">
          All keys
        </a>
        <h1>
          <code title={inLine(name, 2_000)}>{inLine(name)}</code>
        </h1>
        <UsedIn name={name} />
        {failure !== '' && <p class="bad">{failure}</p>}
        {proposal.value !== undefined ? (
          <Edit
            name={name}
            {...proposal.value}
            close={() => {
              proposal.value = undefined;
              saved.value++;
            }}
          />
        ) : (
          found !== undefined && <Value pair={pair} propose={mayWrite ? propose : undefined} />
        )}
      </div>
      <History name={name} revision={pair?.modRevision} propose={mayWrite ? propose : undefined} />
    </>
  );
}

function UsedIn({ name }: { readonly name: ByteString }) {
  const key = decoded(name);
  const files = (local.value?.resources ?? []).filter(
    ({ subtrees }) => key !== undefined && inKeyRanges(subtrees, key),
  );
  if (files.length === 0) return null;
  const host = cluster.value?.name ?? '';
  return (
    <p class="soft">
      May be used in{' '}
      {files.length > 3
        ? `${files.length} files`
        : files.map(({ dest }, at) => (
            <>
              {at > 0 && ', '}
              <a {...linkTo({ view: 'file', host, dest })}>{dest}</a>
            </>
          ))}
      .
    </p>
  );
}

/** Undefined if the user may not write the key. */
type Propose = ((text: string | undefined) => void) | undefined;

/** Whether the value fits into a field for text and back. */
function canEdit(value: ByteString): boolean {
  return value.length <= MAX_BYTES && isEditable(value);
}

function Value({ pair, propose }: { readonly pair: KeyValue | undefined; readonly propose: Propose }) {
  if (pair === undefined)
    return (
      <>
        <p class="value">There is no such key.</p>
        {propose !== undefined && (
          <p class="row">
            <button type="button" onClick={() => propose('')}>
              Create
            </button>
          </p>
        )}
      </>
    );
  const { key, value } = pair;
  const rest = value.length - MAX_BYTES;
  return (
    <div>
      <MaskedKey name={key}>
        <pre class="out value">{value === '' ? <i>(empty)</i> : inLines(value, MAX_BYTES)}</pre>
        {rest > 0 && <p class="soft">and {rest.toLocaleString('en')} more bytes: see confetctl get</p>}
        {isSensitive(key) && (
          <p class="value">
            <button type="button" class="text" onClick={() => setMasked(key, true)}>
              Hide value
            </button>
          </p>
        )}
      </MaskedKey>
      {propose !== undefined && (
        <p class="row">
          {canEdit(value) ? (
            <button type="button" onClick={() => propose(decoded(value))}>
              Edit
            </button>
          ) : (
            <span class="soft">This value can only be changed with confetctl put.</span>
          )}
          <button type="button" onClick={() => propose(undefined)}>
            Delete…
          </button>
        </p>
      )}
    </div>
  );
}

/** Changes to read with one request. */
const PAGE = 20;

interface HistoryProps {
  readonly name: ByteString;
  /** That of the last change; undefined if the key doesn't exist. */
  readonly revision: number | undefined;
  readonly propose: Propose;
}

function History({ name, revision, propose }: HistoryProps) {
  const range = { key: name, end: '' };
  const older = useSignal<readonly Change[]>([]);
  const next = useSignal<object | undefined>(undefined);
  const { value: first, failure } = useLoaded(async () => {
    const page = await changesOf(range, PAGE);
    older.value = [];
    next.value = page.next;
    return page;
  }, [revision]);
  if (first === undefined) return failure === '' ? null : <p class="bad">{failure}</p>;
  const load = async () => {
    const page = await changesOf(range, PAGE, next.value);
    older.value = [...older.value, ...page.changes];
    next.value = page.next;
    return true;
  };
  return (
    <div>
      <h2>History</h2>
      <ChangeTable
        list={[...first.changes, ...older.value]}
        action={(change) =>
          change.revision === revision ? (
            <span>now</span>
          ) : (
            <UseAgain value={change.value} propose={propose} />
          )
        }
      />
      {next.value !== undefined ? (
        <Older load={load} />
      ) : (
        first.isCompacted && <p class="value soft">Older changes were compacted.</p>
      )}
    </div>
  );
}

function UseAgain({ value, propose }: { readonly value: ByteString | undefined; readonly propose: Propose }) {
  if (propose === undefined || value === undefined || !canEdit(value)) return null;
  return (
    <button type="button" class="text" onClick={() => propose(decoded(value))}>
      Use again…
    </button>
  );
}
