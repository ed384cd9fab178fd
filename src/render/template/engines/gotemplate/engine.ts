import { isUtf8 } from 'node:buffer';
import { basename } from 'node:path';
import { ConfetdError, isWithin, messageOf } from '../../../../lib/index.js';
import { invalidUtf8Position } from '../../../../lib/text/index.js';
import type { Template, TemplateDisk, TemplateEngine } from '../../types.js';
import { MAX_FILES, readTemplateFile } from '../files.js';
import { type Inclusion, inclusions } from './inclusions.js';
import { type Contents, cleanName, Library } from './library.js';
import { lineAt, ParseError } from './parse/token-stream.js';
import { Program } from './program.js';
import { goTemplate } from './template.js';

export interface GoTemplateOptions {
  /** Resolves symbolic links; without it, links aren't checked. */
  readonly realPath?: (path: string) => Promise<string>;
}

/** `.tmpl`: Go's text/template with confd's functions. */
export class GoTemplateEngine implements TemplateEngine {
  readonly extension = '.tmpl';
  readonly #disk: TemplateDisk;
  readonly #options: GoTemplateOptions;

  constructor(disk: TemplateDisk, options: GoTemplateOptions = {}) {
    this.#disk = disk;
    this.#options = options;
  }

  async compile(path: string, directory: string): Promise<Template> {
    const main = await this.#parse(path, undefined);
    const files = new Set([path]);
    const library = new Library();
    const self = path.startsWith(`${directory}/`) ? path.slice(directory.length + 1) : undefined;
    const open = inclusions(main);
    let computed: Inclusion | undefined;
    for (let asked = open.shift(); asked !== undefined; asked = open.shift()) {
      const { name } = asked;
      if (name === undefined) {
        computed ??= asked;
        continue;
      }
      const below = cleanName(name);
      if (below === undefined) throw refusal(asked, `include path "${name}" is outside template directory`);
      if (library.has(below) || below === self) continue;
      if (library.size >= MAX_FILES)
        throw refusal(asked, `the template includes more than ${MAX_FILES} files`);
      const file = `${directory}/${below}`;
      const other = await this.#parse(file, asked);
      library.add(below, other);
      files.add(file);
      open.push(...inclusions(other));
    }
    if (computed !== undefined) {
      for (const file of await this.#readDirectory(library, directory, computed)) files.add(file);
    }
    return goTemplate([...files], main, library, self);
  }

  /** Reads all files that a computed name could refer to. */
  async #readDirectory(library: Library, directory: string, asked: Inclusion): Promise<readonly string[]> {
    const read = async (path: string): Promise<Contents> => {
      try {
        return { text: await this.#read(path, undefined) };
      } catch (error) {
        return { fault: messageOf(error) };
      }
    };
    try {
      return await library.readDirectory(this.#disk, directory, read, await this.#leaving(directory));
    } catch (error) {
      const name = 'include with a computed name';
      throw refusal(asked, `${name} needs every file of the templates directory: ${messageOf(error)}`, error);
    }
  }

  /**
   * Returns a function that detects links out of the templates directory, because their targets could be arbitrarily
   * large.
   */
  async #leaving(directory: string): Promise<(path: string) => Promise<string | undefined>> {
    const { realPath } = this.#options;
    if (realPath === undefined) return async () => undefined;
    const root = await realPath(directory);
    return async (path) => {
      const real = await realPath(path).catch(() => path);
      return isWithin(root, real)
        ? undefined
        : `${path} is a link to ${real}, which is outside of the templates directory: include its files by a literal name`;
    };
  }

  /** `asked` is the position at which another file includes this one. */
  async #parse(path: string, asked: Inclusion | undefined): Promise<Program> {
    const source = { name: basename(path), text: await this.#read(path, asked) };
    try {
      return new Program(source);
    } catch (error) {
      if (error instanceof ParseError) throw unprocessable(path, error.message, error);
      throw error;
    }
  }

  async #read(path: string, asked: Inclusion | undefined): Promise<string> {
    const refused = (why: string, cause?: unknown): ConfetdError =>
      asked === undefined ? unprocessable(path, why, cause) : refusal(asked, `${path} ${why}`, cause);
    const bytes = await readTemplateFile(this.#disk, path, refused);
    if (!isUtf8(bytes)) throw refused(`is not UTF-8: see line ${invalidUtf8Position(bytes).line}`);
    return bytes.toString('utf8');
  }
}

/** Wraps Go's error message in confd's. */
function unprocessable(path: string, why: string, cause: unknown): ConfetdError {
  return new ConfetdError('template', `Unable to process template ${path}, ${why}`, { cause });
}

function refusal({ source, at }: Inclusion, why: string, cause?: unknown): ConfetdError {
  const place = `template: ${source.name}:${lineAt(source.text, at)}`;
  return new ConfetdError('template', `${place}: ${why}`, { cause });
}
