import { dirname } from 'node:path';
import { compileGlob, messageOf } from '../../../lib/index.ts';
import type { SyntaxLookup } from '../driver.ts';
import { hasWildcard, resolveFrom, type Snapshot } from './files.ts';
import { type Directive, type ParsedFile, REFERENCE } from './syntax.ts';

/** Maximum nesting of blocks and included files together. */
const MAX_DEPTH = 200;
/** The logs for which the master opens no file. Workers open those whose path has a variable. */
const UNOPENED_LOG = /^(?:off$|stderr$|syslog:|memory:)|\$/;
/** The files that come with nginx. They define no servers, and may exist only in nginx's container. */
const STOCK_FILE = /\/(?:mime\.types|fastcgi\.conf|(?:fastcgi|scgi|uwsgi|proxy)_params)$/;

/** A directive in its place in the whole configuration. */
export interface NginxStatement {
  readonly name: string;
  readonly args: readonly string[];
  readonly block?: readonly NginxStatement[] | undefined;
  /** The changed file that contains it, or else the nearest one that includes its file. Undefined if there is none. */
  readonly dest?: string | undefined;
  /** Set if `dest` only includes its file. */
  readonly isIndirect?: true | undefined;
}

/** A main file, with each `include` replaced by the directives of its files. */
export interface NginxConfiguration {
  /** That of the main file. Relative paths of included files, certificates and keys refer to it. */
  readonly directory: string;
  /** The entries of a block such as `map` look like directives, so look only where a directive is valid. */
  readonly statements: readonly NginxStatement[];
  /** The paths that were read, in order. */
  readonly paths: ReadonlySet<string>;
  /** The paths and patterns that `include` names, whether or not they match a file. */
  readonly includes: ReadonlySet<string>;
  /** The changed files among `paths`, and whether each was read outside of all blocks, as the main file is. */
  readonly included: ReadonlyMap<string, { readonly isTopLevel: boolean }>;
  /** The directives that name a file without including it. */
  readonly references: readonly Directive[];
  /** The log files that the master keeps open, as the directives name them. */
  readonly logs: ReadonlySet<string>;
  /** False if a file is left out, because it can't be read or isn't understood. */
  readonly isComplete: boolean;
  /** The first file that is left out, with the cause. */
  readonly leftOut: string | undefined;
  /** Like `leftOut`, for a file that an `include` names and that doesn't exist. A running nginx has read it. */
  readonly missing: string | undefined;
  /** The file of each `server` and `location` block. */
  readonly origins: ReadonlyMap<NginxStatement, string>;
  /** False if a changed file is left out, as when the configuration is too large to be read completely. */
  readonly hasAllChanges: boolean;
}

/** By destination, the contents that take the place of those on disk. Undefined means that there is no file. */
export type Overlay = ReadonlyMap<string, Buffer | undefined>;

/** `snapshot` has to know the destinations of `overlay`. Never rejects. */
export function readConfiguration(
  main: string,
  snapshot: Snapshot,
  overlay: Overlay,
): Promise<NginxConfiguration> {
  return new Reader(main, snapshot, overlay, true).read();
}

/** Like {@link readConfiguration}, but leaves all blocks empty, and so reads few files. */
export function readTopLevel(main: string, snapshot: Snapshot): Promise<NginxConfiguration> {
  return new Reader(main, snapshot, new Map(), false).read();
}

/** The `http`, `stream` and `mail` blocks. */
export function modulesOf({ statements }: NginxConfiguration): readonly NginxStatement[] {
  return statements.filter(({ name }) => name === 'http' || name === 'stream' || name === 'mail');
}

/** The directives with this name directly in a block. */
export function childrenOf({ block = [] }: NginxStatement, name: string): readonly NginxStatement[] {
  return block.filter((child) => child.name === name);
}

interface Position extends Pick<NginxStatement, 'dest' | 'isIndirect'> {
  readonly path: string;
  readonly isTopLevel: boolean;
  readonly depth: number;
  /** Receives the statements. */
  readonly block: NginxStatement[];
}

class Reader {
  readonly #main: string;
  readonly #snapshot: Snapshot;
  readonly #overlay: Overlay;
  readonly #entersBlocks: boolean;
  readonly #paths = new Set<string>();
  readonly #includes = new Set<string>();
  readonly #included = new Map<string, { readonly isTopLevel: boolean }>();
  readonly #references: Directive[] = [];
  readonly #logs = new Set<string>();
  /** The files that are being read. One that includes itself is invalid. */
  readonly #open = new Set<string>();
  readonly #origins = new Map<NginxStatement, string>();
  #leftOut: string | undefined;
  #missing: string | undefined;
  #hasAllChanges = true;

  constructor(main: string, snapshot: Snapshot, overlay: Overlay, entersBlocks: boolean) {
    this.#main = main;
    this.#snapshot = snapshot;
    this.#overlay = overlay;
    this.#entersBlocks = entersBlocks;
  }

  async read(): Promise<NginxConfiguration> {
    const statements: NginxStatement[] = [];
    await this.#addFile({ path: this.#main, dest: undefined, isTopLevel: true, depth: 0, block: statements });
    if (this.#paths.size === 0) this.#leaveOut(this.#main, "it doesn't exist");
    return {
      directory: dirname(this.#main),
      statements,
      paths: this.#paths,
      includes: this.#includes,
      included: this.#included,
      references: this.#references,
      logs: this.#logs,
      isComplete: this.#leftOut === undefined,
      leftOut: this.#leftOut,
      missing: this.#missing,
      origins: this.#origins,
      hasAllChanges: this.#hasAllChanges && !this.#snapshot.isExhausted,
    };
  }

  async #addFile(position: Position, isRequired = false): Promise<void> {
    const { path } = position;
    let dest: string | undefined;
    try {
      await this.#snapshot.step();
      dest = await this.#snapshot.destinationAt(path);
      const file = await (dest === undefined ? this.#snapshot.read(path) : this.#readChanged(dest, position));
      if (file === undefined && dest === undefined && isRequired)
        this.#missing ??= `${path}: it is included, but doesn't exist`;
      if (file === undefined) return;
      this.#paths.add(path);
      if (!file.isComplete) return this.#leaveOut(path, 'its syntax is invalid or not supported', dest);
      if (this.#open.has(path)) return this.#leaveOut(path, 'it includes itself', dest);
      this.#open.add(path);
      const isIndirect = (dest === undefined && position.dest !== undefined) || undefined;
      await this.#addAll(file.directives, { ...position, dest: dest ?? position.dest, isIndirect }).finally(
        () => this.#open.delete(path),
      );
    } catch (error) {
      this.#leaveOut(path, messageOf(error), dest);
    }
  }

  async #readChanged(dest: string, { isTopLevel }: Position): Promise<ParsedFile | undefined> {
    this.#included.set(dest, { isTopLevel: isTopLevel || this.#included.get(dest)?.isTopLevel === true });
    const content = this.#overlay.get(dest);
    return content && this.#snapshot.parse(content);
  }

  async #addAll(directives: readonly Directive[], position: Position): Promise<void> {
    const { path, dest, isIndirect } = position;
    const depth = position.depth + 1;
    if (depth > MAX_DEPTH) throw new Error('the configuration is nested too deeply');
    for (const directive of directives) {
      const { name, args, block: inner } = directive;
      const pause = this.#snapshot.step();
      if (pause !== undefined) await pause;
      if (name === 'include' && inner === undefined) {
        await this.#include(args[0] ?? '', { ...position, depth });
        continue;
      }
      this.#recordFile(directive);
      const block: NginxStatement[] | undefined = inner && [];
      if (inner !== undefined && block !== undefined && this.#entersBlocks)
        await this.#addAll(inner, { path, dest, isIndirect, isTopLevel: false, depth, block });
      // Most statements equal their cached directives. Sharing those spares the garbage collector a copy of every site.
      const isShared = dest === undefined && hasSameItems(block, inner);
      const statement = isShared ? directive : { name, args, block, dest, isIndirect };
      position.block.push(statement);
      if (block !== undefined && (name === 'server' || name === 'location'))
        this.#origins.set(statement, path);
    }
  }

  /** Records the file that a directive names, if any. */
  #recordFile(directive: Directive): void {
    const { name, args } = directive;
    const [path = ''] = args;
    if (REFERENCE.test(name)) this.#references.push(directive);
    if ((name === 'access_log' || name === 'error_log') && !UNOPENED_LOG.test(path)) this.#logs.add(path);
  }

  async #include(argument: string, position: Position): Promise<void> {
    const path = resolveFrom(dirname(this.#main), argument);
    this.#includes.add(path);
    if (!hasWildcard(path)) return this.#addFile({ ...position, path }, !STOCK_FILE.test(path));
    try {
      for (const match of await this.#snapshot.expand(path)) {
        if (this.#snapshot.isExhausted) return this.#leaveOut(match, 'the configuration is too large');
        await this.#addFile({ ...position, path: match });
      }
    } catch (error) {
      this.#leaveOut(path, messageOf(error));
    }
  }

  #leaveOut(path: string, cause: string, dest?: string): void {
    this.#leftOut ??= `${path}: ${cause}`;
    if (dest !== undefined) this.#hasAllChanges = false;
  }
}

function hasSameItems(a: readonly NginxStatement[] = [], b: readonly NginxStatement[] = []): boolean {
  return a.length === b.length && a.every((item, index) => item === b[index]);
}

/** Tells which destinations are included, and so have nginx's syntax, also if a link gives them another path. */
export async function findSyntaxes(
  { includes, paths }: NginxConfiguration,
  snapshot: Snapshot,
): Promise<SyntaxLookup> {
  const locate = (path: string): Promise<string> => snapshot.locate(path).catch(() => path);
  const located = new Set<string>();
  for (const path of [...includes, ...paths]) located.add(path).add(await locate(path));
  const globs = [...located]
    .filter(hasWildcard)
    .map((pattern) => compileGlob(pattern.replaceAll('[!', '[^')));
  const isIncluded = (path: string): boolean => located.has(path) || globs.some((glob) => glob.matches(path));
  return async (dest) => (isIncluded(dest) || isIncluded(await locate(dest)) ? 'nginx' : undefined);
}
