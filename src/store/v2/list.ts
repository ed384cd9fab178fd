import type { ByteString, Sliced } from '../../lib/index.ts';
import { StoredDirectory } from '../../proto/generated/store.ts';
import { type KeyValue, type ReadView, rangeQuery } from '../mvcc/index.ts';
import { type FoundDirectory, pathError, requireNode, toNode } from './nodes.ts';
import { isHiddenName, isValidPath, isValidUtf8, skipUnclean, subtreeEnd, subtreePrefix } from './paths.ts';
import type { V2Event, V2Node } from './types.ts';

/**
 * Rows per read. The number shrinks while most rows are skipped because they are below a directory that isn't listed.
 */
const MIN_CHUNK_ROWS = 8;
const MAX_CHUNK_ROWS = 250;
/** What converting an entry to a node takes from the budget of a time slice, whose unit is one row read. */
const NODE_ROWS = 0.5;

/**
 * Lists a directory's children, or with `recursive` everything below it, sorted by name and without hidden nodes. The
 * keys are those at the view's revision. Directories have no history: an empty one that is deleted while a long listing
 * is in progress may be missing.
 */
function* listDirectory(view: ReadView, path: ByteString, recursive: boolean): Sliced<V2Node[]> {
  const tree = new Tree(path, recursive);
  yield* scan(
    path,
    (start, limit) => readKeys(view, path, start, limit),
    (kv) => tree.addFile(kv),
  );
  yield* scan(
    path,
    (start, limit) => readDirectories(view, path, start, limit),
    (directory) => tree.addDirectory(directory),
  );
  return yield* toNodes(view, tree.root, recursive);
}

interface Page<T> {
  readonly rows: readonly T[];
  /** Where to continue; undefined at the end. */
  readonly next: ByteString | undefined;
}

interface DirectoryRow extends StoredDirectory {
  readonly key: ByteString;
}

function* readKeys(
  view: ReadView,
  path: ByteString,
  start: ByteString,
  limit: number,
): Sliced<Page<KeyValue>> {
  const query = rangeQuery({ key: start, end: subtreeEnd(path) }, { limit, skipCount: true });
  const { kvs, more } = yield* view.range(query);
  return { rows: kvs, next: more ? `${kvs.at(-1)?.key}\0` : undefined };
}

function* readDirectories(
  view: ReadView,
  path: ByteString,
  start: ByteString,
  limit: number,
): Sliced<Page<DirectoryRow>> {
  const table = view.table('directories');
  const { rows, resumeAfter } = table.chunk({ start, end: subtreeEnd(path), limit });
  const directories: DirectoryRow[] = [];
  for (const { key, value } of rows) {
    const row = StoredDirectory.decode(value);
    if (row.created <= view.revision) directories.push({ key, ...row });
  }
  if (view.budget.consume(resumeAfter === undefined ? rows.length : limit)) yield;
  return { rows: directories, next: resumeAfter === undefined ? undefined : `${resumeAfter}\0` };
}

/** Reads everything below a directory. `add` may return a later key at which to continue. */
function* scan<T extends { readonly key: ByteString }>(
  path: ByteString,
  read: (start: ByteString, limit: number) => Sliced<Page<T>>,
  add: (row: T) => ByteString | undefined,
): Sliced<void> {
  let limit = MIN_CHUNK_ROWS;
  let skipTo = '';
  let start: ByteString | undefined = subtreePrefix(path);
  while (start !== undefined) {
    const page: Page<T> = yield* read(start, limit);
    const { rows, next } = page;
    for (const row of rows) if (row.key >= skipTo) skipTo = add(row) ?? '';
    const skips: boolean = next !== undefined && skipTo > next;
    limit = skips ? Math.max(limit >> 1, MIN_CHUNK_ROWS) : Math.min(2 * limit, MAX_CHUNK_ROWS);
    start = skips ? skipTo : next;
  }
}

/** A directory in the tree of a listing. */
class Branch implements FoundDirectory {
  readonly isDirectory = true;
  readonly path: ByteString;
  readonly parent: Branch | undefined;
  created: number;
  lease = 0n;
  readonly directories = new Map<ByteString, Branch>();
  /** Sorted. A directory of the same path hides the file. */
  readonly files: KeyValue[] = [];

  constructor(path: ByteString, created: number, parent?: Branch) {
    this.path = path;
    this.parent = parent;
    this.created = created;
  }

  /** The directory at this path, which is created if necessary. */
  directory(path: ByteString, created: number): Branch {
    return this.directories.getOrInsertComputed(path, () => new Branch(path, created, this));
  }
}

/** Builds the tree of a listing from rows in key order. */
class Tree {
  readonly root: Branch;
  readonly #recursive: boolean;
  /**
   * The directory of the last entry. The next entry is usually near it, so deep paths aren't walked from the root each
   * time.
   */
  #last: Branch;

  constructor(path: ByteString, recursive: boolean) {
    this.root = new Branch(path, 0);
    this.#last = this.root;
    this.#recursive = recursive;
  }

  /** Keys must be added in order. Returns the key at which to continue if the following ones would change nothing. */
  addFile(kv: KeyValue): ByteString | undefined {
    const next = skipUnclean(kv.key);
    if (next !== undefined) return next;
    return this.#add(kv.key, kv.createRevision, (parent) => parent.files.push(kv));
  }

  /** Like {@link addFile}, for a directory that has a row. */
  addDirectory({ key, created, lease }: DirectoryRow): ByteString | undefined {
    return this.#add(key, created, (parent) => {
      const branch = parent.directory(key, created);
      branch.created = created;
      branch.lease = lease;
    });
  }

  #add(path: ByteString, created: number, add: (parent: Branch) => void): ByteString | undefined {
    let parent = this.#last;
    while (parent.parent !== undefined && !isBelow(path, parent.path)) parent = parent.parent;
    let at = subtreePrefix(parent.path).length;
    for (let slash = path.indexOf('/', at); slash >= 0; slash = path.indexOf('/', at)) {
      const directory = path.slice(0, slash);
      const isShown = isListed(path.slice(at, slash));
      if (isShown) parent = parent.directory(directory, created);
      if (!isShown || !this.#recursive) return subtreeEnd(directory);
      at = slash + 1;
    }
    this.#last = parent;
    if (isListed(path.slice(at))) add(parent);
    return undefined;
  }
}

function isBelow(path: ByteString, directory: ByteString): boolean {
  return path[directory.length] === '/' && path.startsWith(directory);
}

function isListed(name: ByteString): boolean {
  return !isHiddenName(name) && isValidUtf8(name);
}

function* toNodes(view: ReadView, { directories, files }: Branch, recursive: boolean): Sliced<V2Node[]> {
  const nodes: V2Node[] = [];
  let at = 0;
  function* addFiles(before: ByteString | undefined): Sliced<void> {
    for (
      let kv = files[at];
      kv !== undefined && (before === undefined || kv.key < before);
      kv = files[++at]
    ) {
      nodes.push(toNode(view, { path: kv.key, isDirectory: false, kv }));
      if (view.budget.consume(NODE_ROWS)) yield;
    }
  }
  // Almost sorted already: `/a-b/c` precedes `/a/b`, but `/a` precedes `/a-b`.
  const sorted = [...directories.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
  for (const branch of sorted) {
    yield* addFiles(branch.path);
    if (files[at]?.key === branch.path) at++;
    const node = toNode(view, branch);
    nodes.push(recursive ? { ...node, nodes: yield* toNodes(view, branch, true) } : node);
    if (view.budget.consume(NODE_ROWS)) yield;
  }
  yield* addFiles(undefined);
  return nodes;
}

/** Reads a node: a directory with its children, or with everything below it. Throws a V2Error if there is none. */
export function* readNode(view: ReadView, path: ByteString, recursive: boolean): Sliced<V2Event> {
  if (!isValidPath(path)) throw pathError(view, 100, path);
  const found = yield* requireNode(view, path);
  const node = toNode(view, found);
  const index = view.revision;
  if (!found.isDirectory) return { action: 'get', node, index };
  return { action: 'get', node: { ...node, nodes: yield* listDirectory(view, path, recursive) }, index };
}
