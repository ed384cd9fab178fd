import type { Disk, DiskFile } from '../../../../src/lib/io/disk.js';
import { Mirror } from '../../../../src/render/backends/mirror.js';
import { MirrorView } from '../../../../src/render/engine/keys/view.js';
import { HandlebarsEngine } from '../../../../src/render/template/engines/handlebars/engine.js';
import type { LookupCache } from '../../../../src/render/template/lookups.js';
import type { RenderContext, Template } from '../../../../src/render/template/types.js';

/** A store of these keys at revision 7. */
export function mirrorOf(keys: Readonly<Record<string, string>>): Mirror {
  const pairs = Object.entries(keys).map(([key, value]) => ({ key, value, modRevision: 1 }));
  pairs.sort((a, b) => (a.key < b.key ? -1 : 1));
  return new Mirror({ origin: 'test', revision: 7, pairs });
}

/** A disk that holds these files and can only be read. */
export function readOnlyDisk(files: Readonly<Record<string, string>>): Disk {
  const refuse = (): never => {
    throw new Error('this disk is read only');
  };
  return {
    list: async (directory) => {
      if (Object.hasOwn(files, directory))
        throw Object.assign(new Error(`ENOTDIR: ${directory}`), { code: 'ENOTDIR' });
      const below = Object.keys(files).filter((path) => path.startsWith(`${directory}/`));
      return [...new Set(below.map((path) => path.slice(directory.length + 1).split('/')[0] ?? ''))].sort();
    },
    exists: async (path) => Object.hasOwn(files, path),
    makeDirectory: async () => refuse(),
    open: async (path) => {
      const text = files[path];
      if (text === undefined) throw Object.assign(new Error(`ENOENT: ${path}`), { code: 'ENOENT' });
      return readOnly(Buffer.from(text), refuse);
    },
    stream: refuse,
    rename: async () => refuse(),
    remove: async () => refuse(),
    syncDirectory: async () => refuse(),
  };
}

function readOnly(bytes: Buffer, refuse: () => never): DiskFile {
  return {
    size: async () => bytes.length,
    read: async (position, length) => bytes.subarray(position, position + length),
    write: async () => refuse(),
    truncate: async () => refuse(),
    sync: async () => refuse(),
    close: async () => {},
  };
}

export interface RenderSetup {
  readonly keys?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, string>>;
  readonly prefix?: string;
  readonly subtrees?: readonly string[];
  readonly missingKey?: 'error' | 'zero';
  readonly item?: { readonly key: string; readonly name: string };
  readonly maxBytes?: number;
  readonly lookupCache?: LookupCache;
  /** The clock's readings, in turn, then the last again; the deadline is 1000. */
  readonly clock?: readonly number[];
  /** Further templates, by their path under templates/. */
  readonly files?: Readonly<Record<string, string>>;
}

export function renderContext(setup: RenderSetup): RenderContext & { readonly keys: MirrorView } {
  const readings = [...(setup.clock ?? [0])];
  const prefix = setup.prefix ?? '';
  return {
    keys: new MirrorView(mirrorOf(setup.keys ?? {}), {
      prefix,
      subtrees: setup.subtrees ?? [prefix],
      missingKey: setup.missingKey ?? 'error',
    }),
    env: setup.env ?? {},
    src: 't.hbs',
    dest: '/out/t',
    nowMs: Date.UTC(2015, 0, 23, 13, 34, 56, 93),
    deadlineMs: 1000,
    maxBytes: setup.maxBytes ?? 1_000_000,
    monotonicMs: () => (readings.length > 1 ? readings.shift() : readings[0]) ?? 0,
    ...(setup.item === undefined ? {} : { item: setup.item }),
    ...(setup.lookupCache === undefined ? {} : { lookupCache: setup.lookupCache }),
  };
}

/** The template `t.hbs` of the directory `templates`. */
export async function compile(source: string, setup: RenderSetup = {}): Promise<Template> {
  const others = Object.entries(setup.files ?? {}).map(
    ([name, text]) => [`templates/${name}`, text] as const,
  );
  const disk = readOnlyDisk({ 't.hbs': source, ...Object.fromEntries(others) });
  return new HandlebarsEngine(disk).compile('t.hbs', 'templates');
}

export async function render(source: string, setup: RenderSetup = {}): Promise<string> {
  return (await compile(source, setup)).render(renderContext(setup)).text;
}

/** The sentence of the error that compiling or rendering ends in. */
export async function renderError(source: string, setup: RenderSetup = {}): Promise<string> {
  let text: string;
  try {
    text = await render(source, setup);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'template') return error.message;
    throw error;
  }
  throw new Error(`rendered ${JSON.stringify(text)} where an error was expected`);
}

/** As {@link renderError}, but it must come at load, before there is any data. */
export async function compileError(source: string, setup: RenderSetup = {}): Promise<string> {
  try {
    await compile(source, setup);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'template') return error.message;
    throw error;
  }
  throw new Error('compiled where an error was expected');
}
