import type { Options } from './harness.ts';

interface Ttl {
  /** The revision that set it. */
  readonly set: number;
  readonly seconds: number;
}

interface File {
  readonly value: string;
  readonly created: number;
  readonly modified: number;
  readonly ttl?: Ttl | undefined;
}

interface Directory {
  readonly created: number;
  readonly ttl?: Ttl | undefined;
}

type Node = ({ readonly dir: true } & Directory) | ({ readonly dir: false } & File);

class ModelError extends Error {}

/** Elements that are neither empty nor `.` or `..`. */
const CLEAN = /^(\/(?!\.{0,2}(\/|$))[^/]+)+$/;

/** A naive model of the v2 API, which computes every response from all keys. */
export class V2Model {
  readonly #files = new Map<string, File>();
  readonly #directories = new Map<string, Directory>();
  revision = 1;

  /** A line for each pair, as v3 sees it. */
  pairs(): string[] {
    return [...this.#files]
      .sort(byKey)
      .map(([key, { value, created, modified }]) => `${key}=${value} ${created}/${modified}`);
  }

  putKey(key: string, value: string): void {
    this.revision++;
    const created = this.#files.get(key)?.created ?? this.revision;
    this.#files.set(key, { value, created, modified: this.revision });
  }

  deleteKeys(start: string, end: string): void {
    const keys = [...this.#files.keys()].filter((key) => key >= start && key < end);
    if (keys.length > 0) this.revision++;
    for (const key of keys) this.#files.delete(key);
  }

  /** Expires the TTL that this revision set. */
  expire(set: number): void {
    const hasEnded = ([, { ttl }]: [string, { ttl?: Ttl | undefined }]) => ttl?.set === set;
    const directory = [...this.#directories].find(hasEnded);
    const file = [...this.#files].find(hasEnded);
    if (directory !== undefined) this.#remove(directory[0], true);
    if (file === undefined) return;
    this.revision++;
    this.#files.delete(file[0]);
  }

  get(path: string): string {
    return this.#respond(() => {
      const nodes = this.#nodes();
      const node = this.#require(nodes, path);
      return `get ${show(path, node)}${node.dir ? ` [${list(nodes, path)}]` : ''}`;
    });
  }

  put(path: string, { value = '', dir = false, refresh = false, ...options }: Options): string {
    const { prevExist, prevValue, prevIndex = 0, ttl } = options;
    return this.#respond(() => {
      const nodes = this.#nodes();
      if (path === '/') throw new ModelError('107 /');
      const compares = prevExist !== false && (prevValue !== undefined || prevIndex > 0);
      const changes = compares || prevExist === true;
      const node = changes || (refresh && prevExist !== false) ? this.#require(nodes, path) : nodes.get(path);
      if (compares) compare(path, node, options);
      if (prevExist === true && node?.dir === true && value !== '') throw new ModelError(`102 ${path}`);
      for (const parent of parents(path)) {
        if (nodes.get(parent)?.dir === false) throw new ModelError(`104 ${parent}`);
      }
      if (prevExist === false && node !== undefined) throw new ModelError(`105 ${path}`);
      if (!changes && node?.dir === true) throw new ModelError(`102 ${path}`);

      const at = ++this.revision;
      for (const parent of parents(path)) {
        const { created } = nodes.get(parent) ?? { created: at };
        if (!this.#directories.has(parent)) this.#directories.set(parent, { created });
      }
      const limit = ttl === undefined ? {} : { ttl: { set: at, seconds: ttl } };
      const created = changes && node !== undefined ? node.created : at;
      let next: Node;
      if (changes ? node?.dir === true : dir) {
        if (!changes) this.#files.delete(path);
        this.#directories.set(path, { created, ...limit });
        next = { dir: true, created, ...limit };
      } else {
        const kept = refresh && node?.dir === false ? node.value : value;
        this.#files.set(path, { value: kept, created, modified: at, ...limit });
        next = { dir: false, value: kept, created, modified: at, ...limit };
      }
      const plain = prevExist === false ? 'create' : 'set';
      const action = compares ? 'compareAndSwap' : changes ? 'update' : plain;
      return `${action} ${show(path, next, at)}${was(path, node)}`;
    });
  }

  post(path: string, options: Options): string {
    const name = String(this.revision + 1).padStart(20, '0');
    return this.put(`${path === '/' ? '' : path}/${name}`, { ...options, prevExist: false });
  }

  delete(path: string, { dir = false, recursive = false, ...options }: Options): string {
    return this.#respond(() => {
      const nodes = this.#nodes();
      const compares = options.prevValue !== undefined || (options.prevIndex ?? 0) > 0;
      if (path === '/' && !compares) throw new ModelError('107 /');
      const node = this.#require(nodes, path);
      if (compares) compare(path, node, options);
      if (node.dir && !recursive) {
        if (!dir) throw new ModelError(`102 ${path}`);
        if ([...nodes.keys()].some((other) => other.startsWith(`${path}/`)))
          throw new ModelError(`108 ${path}`);
      }
      this.#remove(path, recursive && node.dir);
      const name = node.dir ? `${path}/` : path;
      const action = compares ? 'compareAndDelete' : 'delete';
      return `${action} ${name} ${node.created}/${this.revision}${was(path, node)}`;
    });
  }

  #remove(path: string, recursive: boolean): void {
    this.revision++;
    for (const map of [this.#files, this.#directories]) {
      for (const key of [...map.keys()]) {
        if (key === path || (recursive && key.startsWith(`${path}/`))) map.delete(key);
      }
    }
  }

  #nodes(): Map<string, Node> {
    const nodes = new Map<string, Node>([['/', { dir: true, created: 0 }]]);
    for (const [key, file] of [...this.#files].sort(byKey)) {
      if (!CLEAN.test(key)) continue;
      for (const parent of parents(key)) {
        if (nodes.get(parent)?.dir !== true) nodes.set(parent, { dir: true, created: file.created });
      }
      nodes.set(key, { dir: false, ...file });
    }
    for (const [path, directory] of this.#directories) nodes.set(path, { dir: true, ...directory });
    return nodes;
  }

  #require(nodes: ReadonlyMap<string, Node>, path: string): Node {
    for (const parent of parents(path)) {
      const node = nodes.get(parent);
      if (node === undefined) throw new ModelError(`100 ${parent}`);
      if (!node.dir) throw new ModelError(`104 ${parent}`);
    }
    const node = nodes.get(path);
    if (node === undefined) throw new ModelError(`100 ${path}`);
    return node;
  }

  #respond(work: () => string): string {
    try {
      return `${work()} @${this.revision}`;
    } catch (error) {
      if (!(error instanceof ModelError)) throw error;
      return `${error.message} @${this.revision}`;
    }
  }
}

function compare(path: string, node: Node | undefined, { prevValue, prevIndex = 0 }: Options): void {
  if (node === undefined || node.dir) throw new ModelError(`102 ${path}`);
  const causes: string[] = [];
  if (prevValue !== undefined && prevValue !== node.value) causes.push(`[${prevValue} != ${node.value}]`);
  if (prevIndex > 0 && prevIndex !== node.modified) causes.push(`[${prevIndex} != ${node.modified}]`);
  if (causes.length > 0) throw new ModelError(`101 ${causes.join(' ')}`);
}

function parents(path: string): string[] {
  const names = path.split('/').slice(1, -1);
  return names.map((_, at) => `/${names.slice(0, at + 1).join('/')}`);
}

function list(nodes: ReadonlyMap<string, Node>, directory: string): string {
  const prefix = directory === '/' ? '/' : `${directory}/`;
  return [...nodes]
    .filter(([path]) => path.startsWith(prefix) && /^[^/_][^/]*$/.test(path.slice(prefix.length)))
    .sort(byKey)
    .map(([path, node]) => show(path, node) + (node.dir ? ` [${list(nodes, path)}]` : ''))
    .join(', ');
}

function was(path: string, node: Node | undefined): string {
  return node === undefined ? '' : ` was ${show(path, node)}`;
}

function show(path: string, node: Node, modified = node.dir ? node.created : node.modified): string {
  if (path === '/') return path;
  const ttl = node.ttl === undefined ? '' : ` +${node.ttl.seconds}s`;
  return `${path}${node.dir ? '/' : `=${node.value}`} ${node.created}/${modified}${ttl}`;
}

function byKey([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : 1;
}
