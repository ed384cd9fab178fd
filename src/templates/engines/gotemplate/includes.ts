import { posix } from 'node:path';
import { FunctionError } from '../../function.ts';
import { phrase } from '../../phrase.ts';
import type { TemplateDisk } from '../../types.ts';
import { listDirectory } from '../files.ts';
import { allNodes } from './parse/nodes.ts';
import { ParseError, type Syntax, type TemplateSource } from './parse/token-stream.ts';
import { Program } from './program.ts';

/** Limits for a directory whose files may be included by a computed name. */
const MAX_DIRECTORY_FILES = 1_000;
const MAX_DIRECTORY_BYTES = 32 * 1024 * 1024;
const MAX_DIRECTORY_DEPTH = 16;

/** A file's text, or why it can't be read. */
export type FileContents = { readonly text: string } | { readonly error: string };

/**
 * The files that templates of one directory include, by their path below it. Files with a literal name are read and
 * parsed when the template is compiled. If a name is computed, all files are read then but parsed on first use, so that
 * an invalid file that is never included does no harm.
 */
export class IncludeLibrary {
  readonly #programs = new Map<string, Program>();
  readonly #contents = new Map<string, FileContents>();
  readonly #syntax: Syntax;

  constructor(syntax: Syntax) {
    this.#syntax = syntax;
  }

  add(path: string, program: Program): void {
    this.#programs.set(path, program);
  }

  has(path: string): boolean {
    return this.#programs.has(path);
  }

  /**
   * Returns the parsed file; undefined if it doesn't exist or wasn't read.
   *
   * @throws {FunctionError} If the file couldn't be read or doesn't parse.
   */
  program(path: string): Program | undefined {
    const parsed = this.#programs.get(path);
    const contents = this.#contents.get(path);
    if (parsed !== undefined || contents === undefined) return parsed;
    if ('error' in contents) throw new FunctionError(phrase`include ${path}: ${contents.error}`);
    try {
      const program = new Program({ ...this.#syntax, name: posix.basename(path), text: contents.text });
      this.#programs.set(path, program);
      return program;
    } catch (error) {
      if (error instanceof ParseError)
        throw new FunctionError(phrase`parse include ${path}: ${error.message}`, { cause: error });
      throw error;
    }
  }

  /**
   * Reads every file below the directory, except hidden ones. `checkLink` returns an error message for a subdirectory
   * that must not be read. Returns the paths to watch: all files, and also the directories, which change when a file is
   * added.
   *
   * @throws If the directory exceeds a limit or can't be listed.
   */
  async readDirectory(
    disk: TemplateDisk,
    directory: string,
    read: (path: string) => Promise<FileContents>,
    checkLink: (path: string) => Promise<string | undefined>,
  ): Promise<readonly string[]> {
    const paths: string[] = [];
    let bytes = 0;
    const pending = [{ path: '', depth: 0 }];
    for (let entry = pending.pop(); entry !== undefined; entry = pending.pop()) {
      const fullPath = entry.path === '' ? directory : `${directory}/${entry.path}`;
      const names = await listDirectory(disk, fullPath);
      const error = names === undefined ? undefined : await checkLink(fullPath);
      if (error !== undefined) {
        this.#contents.set(entry.path, { error });
        continue;
      }
      if (names === undefined) {
        const contents = await read(fullPath);
        if ('text' in contents) bytes += contents.text.length;
        this.#contents.set(entry.path, contents);
        if (this.#contents.size > MAX_DIRECTORY_FILES)
          throw new Error(`the directory ${directory} has more than ${MAX_DIRECTORY_FILES} files`);
        if (bytes > MAX_DIRECTORY_BYTES)
          throw new Error(`the files of ${directory} have more than ${MAX_DIRECTORY_BYTES} bytes`);
      } else {
        if (entry.depth > MAX_DIRECTORY_DEPTH)
          throw new Error(`${fullPath} is nested deeper than ${MAX_DIRECTORY_DEPTH} directories`);
        for (const name of names) {
          if (name.startsWith('.')) continue;
          pending.push({ path: entry.path === '' ? name : `${entry.path}/${name}`, depth: entry.depth + 1 });
        }
      }
      paths.push(fullPath);
    }
    return paths;
  }
}

/** Converts a name to a path below the templates directory; returns undefined if it leads out of it. */
export function cleanIncludePath(name: string): string | undefined {
  const clean = posix.normalize(name);
  const escapes = clean === '.' || clean === '..' || clean.startsWith('../') || clean.startsWith('/');
  return escapes || clean.endsWith('/') || clean.includes('\0') ? undefined : clean;
}

/** A call of `include` and its position. */
export interface IncludeCall {
  /** Undefined if the name is computed at render time. */
  readonly name: string | undefined;
  readonly source: TemplateSource;
  readonly offset: number;
  /** Whether it is inside `if`, `with`, `range` or `define`, so that a render may not reach it. */
  readonly isConditional: boolean;
}

/** Returns a file's calls of `include`, except those that name a template that the file itself defines. */
export function findIncludeCalls({ source, trees }: Program): IncludeCall[] {
  const calls: IncludeCall[] = [];
  const topLevelActions = trees.get(source.name)?.filter(({ type }) => type === 'action') ?? [];
  const unconditional = new Set(allNodes([topLevelActions]));
  for (const node of allNodes(trees.values())) {
    if (node.type !== 'command') continue;
    const [first, argument] = node.operands;
    if (first.type !== 'identifier' || first.name !== 'include') continue;
    const name = argument?.type === 'string' ? argument.text : undefined;
    const isDefinedInFile = name !== undefined && name !== source.name && trees.has(name);
    if (!isDefinedInFile)
      calls.push({
        name,
        source,
        offset: (argument ?? first).offset,
        isConditional: !unconditional.has(node),
      });
  }
  return calls;
}
