import { useSignal } from '@preact/signals';
import type { ByteString, KeyRange } from '../../../lib/index.js';
import { isInRange, RESERVED, withoutReserved } from '../../../lib/index.js';
import { type Entry, findKeys, inside, listFolder } from '../../folders.js';
import { isMasked } from '../../masking.js';
import { encoded, inLine } from '../../model/bytes.js';
import { linkTo, selectedKey } from '../../route.js';
import { changes, session } from '../../state.js';
import { useLoaded } from '../loaded.js';
import { MASK } from '../masked.js';
import { Search } from '../search.js';
import { Key } from './key.js';

/** All keys, and the selected one. */
export function Keys() {
  const { value: selected } = selectedKey;
  const search = useSignal('');
  const { readable = [] } = session.value?.rights ?? {};
  const ranges = readable.filter((range) => !isInRange(range, RESERVED));
  return (
    <div class={selected === undefined ? 'keys' : 'keys one'}>
      <section aria-label="All keys" id="all-keys">
        <Search label="Find a key or value" text={search} />
        <div class="tree">
          {search.value === '' ? (
            ranges.map((range) => <Level key={JSON.stringify(range)} folder="" range={range} />)
          ) : (
            <Matches text={search.value} ranges={ranges.flatMap(withoutReserved)} />
          )}
          {ranges.length === 0 && <p>You may not read any keys.</p>}
        </div>
      </section>
      <section>
        {selected === undefined ? (
          <p class="soft">Select a key to see its value and its history.</p>
        ) : (
          <Key key={selected} name={selected} />
        )}
      </section>
    </div>
  );
}

interface LevelProps {
  readonly folder: ByteString;
  readonly range: KeyRange;
  /** The first key to list; by default, that of the range. */
  readonly start?: ByteString;
}

/** What is directly in a folder: as much as is shown at once, and the rest when the user asks for it. */
function Level({ folder, range, start }: LevelProps) {
  const rest = useSignal<ByteString | undefined>(undefined);
  const newest = changes.value?.find(({ key }) => key.startsWith(folder))?.revision;
  const { value: listing, failure } = useLoaded(() => listFolder(folder, range, start), [newest]);
  if (listing === undefined && failure === '') return <p class="soft">Loading …</p>;
  const { entries = [], next } = listing ?? {};
  const showRest = () => {
    rest.value = next;
  };
  return (
    <>
      {failure !== '' ? (
        <p class="bad">{failure}</p>
      ) : (
        <ul>
          {entries.map((entry) =>
            // Most keys begin with a slash, which makes no folder of its own.
            entry.isFolder && entry.path === '/' ? (
              <li key={entry.path}>
                <Level folder={entry.path} range={inside(entry.path, range)} />
              </li>
            ) : entry.isFolder ? (
              <Folder key={entry.path} entry={entry} parent={folder} range={range} />
            ) : (
              <Leaf key={entry.path} entry={entry} parent={folder} />
            ),
          )}
          {entries.length === 0 && <li class="soft">No keys</li>}
        </ul>
      )}
      {rest.value !== undefined && <Level folder={folder} range={range} start={rest.value} />}
      {rest.value === undefined && next !== undefined && failure === '' && (
        <button type="button" class="text" onClick={showRest}>
          More keys
        </button>
      )}
    </>
  );
}

/** Below the top, names don't repeat their folder. */
function nameOf(path: ByteString, parent: ByteString): string {
  return inLine(parent === '/' ? path : path.slice(parent.length)) || '(empty name)';
}

interface EntryProps {
  readonly entry: Entry;
  readonly parent: ByteString;
}

function Folder({ entry: { path, count = 0 }, parent, range }: EntryProps & Pick<LevelProps, 'range'>) {
  const isOpen = useSignal(selectedKey.value?.startsWith(path) ?? false);
  return (
    <li>
      <details
        open={isOpen.value}
        onToggle={(event) => {
          isOpen.value = event.currentTarget.open;
        }}
      >
        <summary>
          <span>{nameOf(path, parent)}</span>
          <small>{count.toLocaleString('en')}</small>
        </summary>
        {isOpen.value && <Level folder={path} range={inside(path, range)} />}
      </details>
    </li>
  );
}

/** Longer values don't fit beside the names. */
const MAX_VALUE = 50;

function Leaf({ entry: { path, value = '' }, parent }: EntryProps) {
  return (
    <li>
      <a
        {...linkTo({ view: 'keys', key: path })}
        aria-current={path === selectedKey.value ? 'true' : undefined}
      >
        {nameOf(path, parent)}
        <span>{isMasked(path) ? MASK : inLine(value, MAX_VALUE)}</span>
      </a>
    </li>
  );
}

/** Time without typing after which the search begins. */
const TYPING_MS = 250;

function Matches({ text, ranges }: { readonly text: string; readonly ranges: readonly KeyRange[] }) {
  const { value: found, failure } = useLoaded(
    (signal) => findKeys(encoded(text), ranges, signal),
    [text],
    TYPING_MS,
  );
  if (failure !== '') return <p class="bad">{failure}</p>;
  if (found === undefined) return <p class="soft">Searching …</p>;
  const { entries, searched, isComplete } = found;
  return (
    <>
      <p class="soft" role="status">
        {isComplete ? '' : 'The first '}
        {entries.length} of {searched.toLocaleString('en')} keys
      </p>
      <ul>
        {entries.map((entry) => (
          <Leaf key={entry.path} entry={entry} parent="" />
        ))}
      </ul>
    </>
  );
}
