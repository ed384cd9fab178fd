import { posix } from 'node:path';
import { messageOf, systemCode } from '../../../../lib/index.js';
import { FunctionError } from '../../function.js';
import type { TemplateDisk } from '../../types.js';
import { ParseError } from './parse/token-stream.js';
import { Program } from './program.js';

/** Limits for a directory whose files may be included by a computed name. */
const MAX_FILES = 1_000;
const MAX_BYTES = 32 * 1024 * 1024;
const MAX_NESTING = 16;

/** A file's text, or why it can't be read. */
export type Contents = { readonly text: string } | { readonly fault: string };

/**
 * The files that templates of one directory include, by their path below it. Files with a literal name are read and
 * parsed when the template is compiled. If a name is computed, all files are read then but parsed on first use, so that
 * an invalid file that is never included does no harm.
 */
export class Library {
  readonly #programs = new Map<string, Program>();
  readonly #contents = new Map<string, Contents>();

  add(path: string, program: Program): void {
    this.#programs.set(path, program);
  }

  get size(): number {
    return this.#programs.size;
  }

  has(path: string): boolean {
    return this.#programs.has(path);
  }

  /** Returns undefined if there is no such file or it wasn't read. Fails with a FunctionError if it can't be used. */
  program(path: string): Program | undefined {
    const known = this.#programs.get(path);
    const contents = this.#contents.get(path);
    if (known !== undefined || contents === undefined) return known;
    if ('fault' in contents) throw new FunctionError(`include ${path}: ${contents.fault}`);
    try {
      const program = new Program({ name: posix.basename(path), text: contents.text });
      this.#programs.set(path, program);
      return program;
    } catch (error) {
      if (error instanceof ParseError)
        throw new FunctionError(`parse include ${path}: ${error.message}`, { cause: error });
      throw error;
    }
  }

  /**
   * Reads every file of the directory except hidden ones. `outside` returns why a path may not be read. Returns the
   * files and directories found, for watching: a new file changes its directory. Fails if a limit is exceeded.
   */
  async readDirectory(
    disk: TemplateDisk,
    directory: string,
    read: (path: string) => Promise<Contents>,
    outside: (path: string) => Promise<string | undefined>,
  ): Promise<readonly string[]> {
    const found: string[] = [];
    let bytes = 0;
    const pending = [{ path: '', depth: 0 }];
    for (let at = pending.pop(); at !== undefined; at = pending.pop()) {
      const here = at.path === '' ? directory : `${directory}/${at.path}`;
      const names = await namesIn(disk, here);
      const fault = names === undefined ? undefined : await outside(here);
      if (fault !== undefined) {
        this.#contents.set(at.path, { fault });
        continue;
      }
      if (names === undefined) {
        const contents = await read(here);
        if ('text' in contents) bytes += contents.text.length;
        this.#contents.set(at.path, contents);
        if (this.#contents.size > MAX_FILES)
          throw new Error(`the directory ${directory} has more than ${MAX_FILES} files`);
        if (bytes > MAX_BYTES) throw new Error(`the files of ${directory} have more than ${MAX_BYTES} bytes`);
      } else {
        if (at.depth > MAX_NESTING)
          throw new Error(`${here} is nested deeper than ${MAX_NESTING} directories`);
        for (const name of names) {
          if (name.startsWith('.')) continue;
          pending.push({ path: at.path === '' ? name : `${at.path}/${name}`, depth: at.depth + 1 });
        }
      }
      found.push(here);
    }
    return found;
  }
}

/** Returns undefined if the path isn't a directory. */
async function namesIn(disk: TemplateDisk, path: string): Promise<readonly string[] | undefined> {
  try {
    return await disk.list(path);
  } catch (error) {
    if (systemCode(error) === 'ENOTDIR' || systemCode(error) === 'ENOENT') return undefined;
    throw new Error(`${path} can't be read: ${messageOf(error)}`, { cause: error });
  }
}

/** Converts a name to a path below the templates directory; returns undefined if it leads out of it. */
export function cleanName(name: string): string | undefined {
  const clean = posix.normalize(name);
  const leaves = clean === '.' || clean === '..' || clean.startsWith('../') || clean.startsWith('/');
  return leaves || clean.endsWith('/') || clean.includes('\0') ? undefined : clean;
}
