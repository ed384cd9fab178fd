import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import type { Change } from '../api/messages.js';
import { showOlderChanges } from '../live.js';
import { placeOf } from '../model/grid.js';
import { few } from '../model/problems.js';
import { type Reach, reachOf } from '../model/reach.js';
import { hosts, local } from '../state.js';
import { Toggle, useAction } from './action.js';
import { KeyLink } from './key-link.js';
import { PastEffect } from './keys/effect.js';
import { UndoButton } from './keys/undo.js';
import { ShortValue } from './masked.js';
import { Author, Time } from './time.js';

/** Changes to show at first, and further ones after each click. */
const FIRST = 10;
const MORE = 30;

/** The newest changes of keys. */
export function Changes({ list }: { readonly list: readonly Change[] }) {
  const count = useSignal(FIRST);
  const showMore = async () => {
    const isMore = list.length >= count.value + MORE || (await showOlderChanges());
    const hadMore = list.length > count.value;
    count.value += MORE;
    return isMore || hadMore;
  };
  const newest = new Map(list.toReversed().map((change) => [change.key, change]));
  return (
    <section aria-labelledby="changes">
      <div class="head">
        <h2 id="changes">Recent changes</h2>
      </div>
      <ChangeTable
        list={list.slice(0, count.value)}
        showsKeys
        // A service whose lease has ended comes back by itself, or is gone.
        action={(change) =>
          newest.get(change.key) === change &&
          change.kind !== 'lease ended' && <UndoButton change={change} isPlain />
        }
      />
      <Older load={showMore} />
    </section>
  );
}

/** A button for more. `load` resolves with false if there are no older changes. */
export function Older({ load }: { readonly load: () => Promise<boolean> }) {
  const isEnd = useSignal(false);
  const { refusal, run } = useAction(async () => {
    isEnd.value = !(await load());
  });
  return (
    <p class="value">
      {isEnd.value ? (
        <span class="soft">There are no older changes, or they were compacted.</span>
      ) : (
        <button type="button" class="text" onClick={() => run()}>
          Older changes
        </button>
      )}
      {refusal !== '' && <span class="bad"> {refusal}</span>}
    </p>
  );
}

interface ChangeTableProps {
  readonly list: readonly Change[];
  /** False if all changes are of the same key. */
  readonly showsKeys?: boolean;
  /** What can be done with a change. */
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
          <Row key={`${change.revision} ${change.key}`} change={change} list={list} showsKeys={showsKeys}>
            {action(change)}
          </Row>
        ))}
      </tbody>
    </table>
  );
}

interface RowProps extends Omit<ChangeTableProps, 'action'> {
  readonly change: Change;
  readonly children: ComponentChildren;
}

function Row({ change, list, showsKeys, children }: RowProps) {
  const isOpen = useSignal(false);
  const { key, revision, kind, at, author } = change;
  const isReplaced = list.some((other) => other.key === key && other.revision > revision);
  const reach = local.value && reachOf(change, local.value, hosts.value);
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
          <Difference change={change} />
        </td>
        <td class="by">{kind === 'lease ended' ? kind : <Author name={author} />}</td>
        {showsKeys ? (
          <td>{reach && <Files {...reach} isReplaced={isReplaced} />}</td>
        ) : (
          <td class="by">{revision.toLocaleString('en')}</td>
        )}
        <td>
          {reach !== undefined && reach.files.length > 0 && <Toggle isOpen={isOpen}>Diff</Toggle>}
          {children}
        </td>
      </tr>
      {isOpen.value && (
        <tr class="open">
          <td colSpan={5}>
            <PastEffect change={change} />
          </td>
        </tr>
      )}
    </>
  );
}

/** Which files may use a key, and on how many hosts they have taken its change. Reports don't tell that of an earlier value. */
function Files({ files, hosts: count, done, failed, isReplaced }: Reach & { readonly isReplaced: boolean }) {
  const [file] = files;
  if (count === 0) return null;
  const name = file === undefined ? '' : files.length === 1 ? placeOf(file).name : `${files.length} files`;
  const where = `${done < count ? `${done} of ` : ''}${count} ${count === 1 ? 'host' : 'hosts'}`;
  const taken = `${name && ' on '}${where}${done < count && failed.length === 0 ? ' so far' : ''}`;
  return (
    <span title={files.slice(0, 20).join('\n')}>
      {name}
      {hosts.value.length > 1 && (isReplaced ? `${name && ', '}replaced since` : taken)}
      {failed.length > 0 && (
        <>
          , <span class="bad">failed{hosts.value.length > 1 && ` on ${few(failed)}`}</span>
        </>
      )}
    </span>
  );
}

/** Long values are in the key's own view. */
const MAX_VALUE = 60;

/** What a change did to the value. */
function Difference({ change: { key, value, previous } }: { readonly change: Change }) {
  const was = previous !== undefined && <ShortValue name={key} value={previous} max={MAX_VALUE} />;
  if (value === undefined) return <span class="soft">deleted{was && <>, was {was}</>}</span>;
  return (
    <span class="soft">
      {was ? <>{was} to </> : 'new, '}
      <ShortValue name={key} value={value} max={MAX_VALUE} />
    </span>
  );
}
