import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import type { Change } from '../api/history.js';
import { loadOlderChanges } from '../live.js';
import { splitPath } from '../model/grid.js';
import { changePropagation, type Propagation } from '../model/propagation.js';
import { formatList } from '../model/text.js';
import { hosts, localStatus } from '../state.js';
import { Toggle } from './controls.js';
import { useAction } from './hooks.js';
import { Author } from './hosts/cause.js';
import { KeyLink } from './key-link.js';
import { HistoricalDiff } from './keys/preview.js';
import { UndoButton } from './keys/undo.js';
import { ShortValue } from './masked.js';
import { Time } from './time.js';

const INITIAL_ROWS = 10;
const ROWS_PER_PAGE = 30;

/** The newest changes of keys. */
export function Changes({ list }: { readonly list: readonly Change[] }) {
  const count = useSignal(INITIAL_ROWS);
  const showMore = async () => {
    const hasMore = list.length >= count.value + ROWS_PER_PAGE || (await loadOlderChanges());
    const hadMore = list.length > count.value;
    count.value += ROWS_PER_PAGE;
    return hasMore || hadMore;
  };
  const newest = new Map(list.toReversed().map((change) => [change.key, change]));
  return (
    <section aria-labelledby="changes">
      <div class="section-header">
        <h2 id="changes">Recent changes</h2>
      </div>
      <ChangeTable
        list={list.slice(0, count.value)}
        showsKeys
        // An expired registration can't be undone: its service either registers again or is gone.
        action={(change) =>
          newest.get(change.key) === change &&
          change.kind !== 'lease ended' && <UndoButton change={change} isPlain />
        }
      />
      <LoadOlderButton load={showMore} />
    </section>
  );
}

/** Loads older changes on a click. `load` resolves with false if there are none. */
export function LoadOlderButton({ load }: { readonly load: () => Promise<boolean> }) {
  const isEnd = useSignal(false);
  const { error, run } = useAction(async () => {
    isEnd.value = !(await load());
  });
  return (
    <p class="value">
      {isEnd.value ? (
        <span class="muted">There are no older changes, or they were compacted.</span>
      ) : (
        <button type="button" class="text" onClick={() => run()}>
          Older changes
        </button>
      )}
      {error !== '' && <span class="failed"> {error}</span>}
    </p>
  );
}

interface ChangeTableProps {
  readonly list: readonly Change[];
  /** False if all changes are of the same key. */
  readonly showsKeys?: boolean;
  /** Renders the controls at the end of a change's row. */
  readonly action: (change: Change) => ComponentChildren;
}

/** Changes with their times and authors. */
export function ChangeTable({ list, showsKeys = false, action }: ChangeTableProps) {
  return (
    <table class="changes">
      <thead>
        <tr>
          <th scope="col">When</th>
          <th scope="col">{showsKeys ? 'Key' : 'Value'}</th>
          <th scope="col">By</th>
          <th scope="col">{showsKeys ? 'Files' : 'Revision'}</th>
          <td />
        </tr>
      </thead>
      <tbody>
        {list.map((change) => (
          <ChangeRow
            key={`${change.revision} ${change.key}`}
            change={change}
            list={list}
            showsKeys={showsKeys}
          >
            {action(change)}
          </ChangeRow>
        ))}
      </tbody>
    </table>
  );
}

interface ChangeRowProps extends Omit<ChangeTableProps, 'action'> {
  readonly change: Change;
  readonly children: ComponentChildren;
}

function ChangeRow({ change, list, showsKeys, children }: ChangeRowProps) {
  const isOpen = useSignal(false);
  const { key, revision, kind, at, author } = change;
  const isReplaced = list.some((other) => other.key === key && other.revision > revision);
  const propagation = localStatus.value && changePropagation(change, localStatus.value, hosts.value);
  return (
    <>
      <tr>
        <td>{at === undefined ? '' : <Time at={at} />}</td>
        <td>
          {showsKeys && (
            <>
              <KeyLink name={key} />{' '}
            </>
          )}
          <ValueChange change={change} />
        </td>
        <td class="meta">{kind === 'lease ended' ? kind : author && <Author author={author} />}</td>
        {showsKeys ? (
          <td>{propagation && <PropagationSummary {...propagation} isReplaced={isReplaced} />}</td>
        ) : (
          <td class="meta">{revision.toLocaleString('en')}</td>
        )}
        <td>
          {propagation !== undefined && propagation.files.length > 0 && <Toggle isOpen={isOpen}>Diff</Toggle>}
          {children}
        </td>
      </tr>
      {isOpen.value && (
        <tr class="open">
          <td colSpan={5}>
            <HistoricalDiff change={change} />
          </td>
        </tr>
      )}
    </>
  );
}

/**
 * Shows which files may use the key, and how many hosts have applied the change. Reports don't tell that for a value
 * that has since been replaced.
 */
function PropagationSummary({
  files,
  hosts: count,
  done,
  failed,
  isReplaced,
}: Propagation & { readonly isReplaced: boolean }) {
  const [file] = files;
  if (count === 0) return null;
  const name = file === undefined ? '' : files.length === 1 ? splitPath(file).name : `${files.length} files`;
  const hostCount = `${done < count ? `${done} of ` : ''}${count} ${count === 1 ? 'host' : 'hosts'}`;
  const progress = `${name && ' on '}${hostCount}${done < count && failed.length === 0 ? ' so far' : ''}`;
  return (
    <span title={files.slice(0, 20).join('\n')}>
      {name}
      {hosts.value.length > 1 && (isReplaced ? `${name && ', '}superseded` : progress)}
      {failed.length > 0 && (
        <>
          , <span class="failed">failed{hosts.value.length > 1 && ` on ${formatList(failed)}`}</span>
        </>
      )}
    </span>
  );
}

/** Longer values are truncated; the key's own view shows them in full. */
const MAX_VALUE_BYTES = 60;

/** Shows the old and the new value. */
function ValueChange({ change: { key, value, previous } }: { readonly change: Change }) {
  const oldValue = previous !== undefined && (
    <ShortValue name={key} value={previous} maxBytes={MAX_VALUE_BYTES} />
  );
  if (value === undefined) return <span class="muted">deleted{oldValue && <>, was {oldValue}</>}</span>;
  return (
    <span class="muted">
      {oldValue ? <>{oldValue} to </> : 'new, '}
      <ShortValue name={key} value={value} maxBytes={MAX_VALUE_BYTES} />
    </span>
  );
}
