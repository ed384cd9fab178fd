import { useSignal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import {
  ALL_RESERVED,
  type ByteString,
  isInRange,
  type KeyRange,
  withoutReserved,
} from '../../../lib/index.ts';
import { displayLine } from '../../api/bytes.ts';
import { readRange } from '../../api/kv.ts';
import { clampToDirectory, listDirectory, searchKeys, type TreeEntry } from '../../key-tree.ts';
import { isMasked } from '../../masking.ts';
import { linkTo, selectedKey } from '../../route.ts';
import { changes, saves, session } from '../../state.ts';
import { useDraft } from '../../typed-text.tsx';
import { Search, setTo } from '../controls.tsx';
import { useAsync } from '../hooks.ts';
import { MASK } from '../masked.tsx';
import { ReadOnlyHelp } from '../read-only.tsx';
import { KeyDetails } from './key.tsx';
import { NewKeyDialog } from './new-key.tsx';

/** All keys, and the selected one. */
export function KeysPage() {
  const { value: selected } = selectedKey;
  const search = useSignal('');
  const query = search.value.trim();
  const isCreating = useDraft('creating', false);
  const { readable = [], canWrite = false } = session.value?.access ?? {};
  const ranges = readable.filter((range) => !isInRange(range, ALL_RESERVED));
  return (
    <div class={selected === undefined ? 'keys' : 'keys has-selection'}>
      <section aria-label="All keys" id="all-keys">
        {selected === undefined && <h1 class="sr-only">Keys</h1>}
        <div class="key-tools">
          <Search label="Find a key or value" text={search} />
          {canWrite && (
            <button type="button" onClick={setTo(isCreating, true)}>
              New key
            </button>
          )}
        </div>
        <div class="tree">
          {query === '' ? (
            ranges.map((range) => <DirectoryListing key={JSON.stringify(range)} directory="" range={range} />)
          ) : (
            <SearchResults text={query} ranges={ranges.flatMap(withoutReserved)} />
          )}
          {query === '' && ranges.length > 0 && <NoKeys ranges={ranges.flatMap(withoutReserved)} />}
          {ranges.length === 0 && <p>You may not read any keys.</p>}
        </div>
        {!canWrite && selected === undefined && (
          <div class="value muted">
            <ReadOnlyHelp />
          </div>
        )}
      </section>
      {/* Outside the sections, because a narrow window hides one of them. */}
      {isCreating.value && <NewKeyDialog close={setTo(isCreating, false)} />}
      <section>
        {selected === undefined ? (
          <p class="muted">Select a key to see its value and its history.</p>
        ) : (
          <KeyDetails key={selected} name={selected} />
        )}
      </section>
    </div>
  );
}

/** Says so if none of the ranges has a key. */
function NoKeys({ ranges }: { readonly ranges: readonly KeyRange[] }) {
  const { value: isEmpty } = useAsync(async () => {
    for (const range of ranges) if ((await readRange(range, 1, true)).pairs.length > 0) return false;
    return true;
  }, [changes.value?.[0]?.revision, JSON.stringify(ranges)]);
  return isEmpty ? <p class="muted">No keys</p> : null;
}

interface DirectoryListingProps {
  readonly directory: ByteString;
  readonly range: KeyRange;
  /** The first key to list; by default, the start of the range. */
  readonly start?: ByteString;
}

/** One page of a directory's children, followed by the next page once the user requests it. */
function DirectoryListing({ directory, range, start }: DirectoryListingProps) {
  const showsNextPage = useSignal(false);
  const newest = changes.value?.find(({ key }) => key.startsWith(directory))?.revision;
  const { value: listing, error } = useAsync(
    () => listDirectory(directory, range, start),
    [newest, start, saves.value],
  );
  if (listing === undefined && error === '') return <p class="muted">Loading …</p>;
  const { entries = [], next } = listing ?? {};
  return (
    <>
      {error !== '' ? (
        <p class="failed">{error}</p>
      ) : (
        <ul>
          {entries.map((entry) =>
            // Most keys begin with a slash, so the directory `/` is shown inline.
            entry.isDirectory && entry.path === '/' ? (
              <li key={entry.path}>
                <DirectoryListing directory={entry.path} range={clampToDirectory(entry.path, range)} />
              </li>
            ) : entry.isDirectory ? (
              <Directory key={entry.path} entry={entry} parent={directory} range={range} />
            ) : (
              <Leaf key={entry.path} entry={entry} parent={directory} />
            ),
          )}
        </ul>
      )}
      {/* The next page begins wherever this one ends now, which each new or deleted key moves. */}
      {showsNextPage.value && next !== undefined && (
        <DirectoryListing directory={directory} range={range} start={next} />
      )}
      {!showsNextPage.value && next !== undefined && error === '' && (
        <button type="button" class="text" onClick={setTo(showsNextPage, true)}>
          More keys
        </button>
      )}
    </>
  );
}

/** Returns a path relative to its parent directory. Children of `/` keep their slash. */
function displayName(path: ByteString, parent: ByteString): string {
  return displayLine(parent === '/' ? path : path.slice(parent.length)) || '(empty name)';
}

interface EntryProps {
  readonly entry: TreeEntry;
  readonly parent: ByteString;
}

function Directory({
  entry: { path, count = 0 },
  parent,
  range,
}: EntryProps & Pick<DirectoryListingProps, 'range'>) {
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
          <span>{displayName(path, parent)}</span>
          <small>{count.toLocaleString('en')}</small>
        </summary>
        {isOpen.value && <DirectoryListing directory={path} range={clampToDirectory(path, range)} />}
      </details>
    </li>
  );
}

/** Longer values don't fit beside the names. */
const MAX_VALUE_BYTES = 50;

function Leaf({ entry: { path, value = '' }, parent }: EntryProps) {
  return (
    <li>
      <a
        {...linkTo({ view: 'keys', key: path })}
        aria-current={path === selectedKey.value ? 'true' : undefined}
      >
        {displayName(path, parent)}
        <span>{isMasked(path, value) ? MASK : displayLine(value, MAX_VALUE_BYTES)}</span>
      </a>
    </li>
  );
}

const DEBOUNCE_MS = 250;

function SearchResults({ text, ranges }: { readonly text: string; readonly ranges: readonly KeyRange[] }) {
  const since = useMemo(() => changes.peek()?.[0]?.revision ?? 0, [text, saves.value]);
  const { value: result, error } = useAsync(
    (signal) => searchKeys(text, ranges, signal),
    // A search may read all keys, so other clients' changes only update its results.
    [text, saves.value],
    DEBOUNCE_MS,
  );
  if (error !== '') return <p class="failed">{error}</p>;
  if (result === undefined) return <p class="muted">Searching …</p>;
  const { searched, isComplete } = result;
  const entries = result.entries.flatMap((entry) => {
    const change = changes.value?.find(({ key, revision }) => key === entry.path && revision > since);
    return change === undefined ? entry : change.value === undefined ? [] : { ...entry, value: change.value };
  });
  return (
    <>
      <p class="muted" role="status">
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
