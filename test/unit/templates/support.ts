import { Mirror } from '../../../src/backends/mirror.ts';
import type { Disk, DiskFile } from '../../../src/lib/io/disk.ts';
import type { FileSyntax, Syntax } from '../../../src/lib/syntax/index.ts';
import { MirrorView } from '../../../src/render/desired/keys/view.ts';
import { HandlebarsEngine } from '../../../src/templates/engines/handlebars/engine.ts';
import type { LookupCache } from '../../../src/templates/lookups.ts';
import type { RenderContext, RenderResult, Template } from '../../../src/templates/types.ts';

/** Creates a mirror with these keys at revision 7. */
export function createMirror(keys: Readonly<Record<string, string>>, origin = 'test'): Mirror {
  const pairs = Object.entries(keys).map(([key, value]) => ({ key, value, modRevision: 1 }));
  pairs.sort((a, b) => (a.key < b.key ? -1 : 1));
  return new Mirror({ origin, revision: 7, pairs });
}

/** Creates a read-only disk with these files, given by path. */
export function readOnlyDisk(files: Readonly<Record<string, string>>): Disk {
  const failReadOnly = (): never => {
    throw new Error('this disk is read only');
  };
  return {
    list: async (directory) => {
      if (Object.hasOwn(files, directory))
        throw Object.assign(new Error(`ENOTDIR: ${directory}`), { code: 'ENOTDIR' });
      const descendants = Object.keys(files).filter((path) => path.startsWith(`${directory}/`));
      return [
        ...new Set(descendants.map((path) => path.slice(directory.length + 1).split('/')[0] ?? '')),
      ].sort();
    },
    exists: async (path) => Object.hasOwn(files, path),
    makeDirectory: async () => failReadOnly(),
    open: async (path) => {
      const text = files[path];
      if (text === undefined) throw Object.assign(new Error(`ENOENT: ${path}`), { code: 'ENOENT' });
      return readOnlyFile(Buffer.from(text), failReadOnly);
    },
    stream: failReadOnly,
    rename: async () => failReadOnly(),
    remove: async () => failReadOnly(),
    syncDirectory: async () => failReadOnly(),
  };
}

function readOnlyFile(bytes: Buffer, failReadOnly: () => never): DiskFile {
  return {
    size: async () => bytes.length,
    read: async (position, length) => bytes.subarray(position, position + length),
    write: async () => failReadOnly(),
    truncate: async () => failReadOnly(),
    sync: async () => failReadOnly(),
    close: async () => {},
  };
}

export interface RenderSetup {
  readonly keys?: Readonly<Record<string, string>>;
  /** `env` makes the keys those of the env backend. */
  readonly origin?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly prefix?: string;
  readonly subtrees?: readonly string[];
  readonly missingKey?: 'error' | 'zero';
  readonly item?: { readonly key: string; readonly name: string };
  readonly maxBytes?: number;
  readonly syntax?: Syntax | FileSyntax;
  readonly lookupCache?: LookupCache;
  /** Successive readings of the clock in milliseconds; the last one repeats. The deadline is at 1000. */
  readonly clock?: readonly number[];
  /** Further templates, by their path under templates/. */
  readonly files?: Readonly<Record<string, string>>;
}

export function renderContext(setup: RenderSetup): RenderContext & { readonly keys: MirrorView } {
  const readings = [...(setup.clock ?? [0])];
  const prefix = setup.prefix ?? '';
  return {
    keys: new MirrorView(createMirror(setup.keys ?? {}, setup.origin), {
      prefix,
      subtrees: setup.subtrees ?? [prefix],
      missingKey: setup.missingKey ?? 'error',
    }),
    env: setup.env ?? {},
    src: 't.hbs',
    dest: '/out/t',
    syntax:
      typeof setup.syntax === 'string' ? { name: setup.syntax, reason: 'the test says so' } : setup.syntax,
    nowMs: Date.UTC(2015, 0, 23, 13, 34, 56, 93),
    deadlineMs: 1000,
    maxBytes: setup.maxBytes ?? 1_000_000,
    monotonicMs: () => (readings.length > 1 ? readings.shift() : readings[0]) ?? 0,
    ...(setup.item === undefined ? {} : { item: setup.item }),
    ...(setup.lookupCache === undefined ? {} : { lookupCache: setup.lookupCache }),
  };
}

/** Compiles `source` as `t.hbs`, with `templates` as the templates directory. */
export async function compile(source: string, setup: RenderSetup = {}): Promise<Template> {
  const includedFiles = Object.entries(setup.files ?? {}).map(
    ([name, text]) => [`templates/${name}`, text] as const,
  );
  const disk = readOnlyDisk({ 't.hbs': source, ...Object.fromEntries(includedFiles) });
  return new HandlebarsEngine(disk).compile('t.hbs', 'templates');
}

export async function renderResult(source: string, setup: RenderSetup = {}): Promise<RenderResult> {
  return (await compile(source, setup)).render(renderContext(setup));
}

export async function render(source: string, setup: RenderSetup = {}): Promise<string> {
  return (await renderResult(source, setup)).text;
}

/** Returns the message of the `template` error with which compiling or rendering fails. */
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

/** Like {@link renderError}, but compiling must fail. */
export async function compileError(source: string, setup: RenderSetup = {}): Promise<string> {
  try {
    await compile(source, setup);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'template') return error.message;
    throw error;
  }
  throw new Error('compiled where an error was expected');
}
