import { basename } from 'node:path';
import { isUnfinishedFileError } from '../../../lib/fs/index.ts';
import { ConfetdError, isWithin, messageOf } from '../../../lib/index.ts';
import { TagNames } from '../../tag-names.ts';
import type { CompileOptions, TemplateEngine } from '../../template-engine.ts';
import type { Template, TemplateDisk } from '../../types.ts';
import { isMissingFile, MAX_FILES, readTemplateFile } from '../files.ts';
import {
  cleanIncludePath,
  type FileContents,
  findIncludeCalls,
  type IncludeCall,
  IncludeLibrary,
} from './includes.ts';
import { lineAt, ParseError, type Syntax } from './parse/token-stream.ts';
import { Program } from './program.ts';
import { goTemplate } from './template.ts';

export interface GoTemplateOptions {
  /** Resolves symbolic links; without it, links aren't checked. */
  readonly realPath?: (path: string) => Promise<string>;
}

/** The engine for `.tmpl` files: Go's text/template with confd's functions. */
export class GoTemplateEngine implements TemplateEngine {
  readonly extension = '.tmpl';
  readonly #disk: TemplateDisk;
  readonly #options: GoTemplateOptions;

  constructor(disk: TemplateDisk, options: GoTemplateOptions = {}) {
    this.#disk = disk;
    this.#options = options;
  }

  async compile(
    path: string,
    directory: string,
    { delimiters, functions }: CompileOptions = {},
  ): Promise<Template> {
    const syntax = { delimiters, functions };
    const main = await this.#parse(path, syntax, undefined);
    const files = new Set([path]);
    const sources = [main.source.text];
    const library = new IncludeLibrary(syntax);
    const mainPath = path.startsWith(`${directory}/`) ? path.slice(directory.length + 1) : undefined;
    const queue = findIncludeCalls(main);
    let computed: IncludeCall | undefined;
    for (let call = queue.shift(); call !== undefined; call = queue.shift()) {
      const { name } = call;
      if (name === undefined) {
        computed ??= call;
        continue;
      }
      const relativePath = cleanIncludePath(name);
      if (relativePath === undefined)
        throw includeError(call, `include path "${name}" is outside template directory`);
      if (library.has(relativePath) || relativePath === mainPath) continue;
      if (files.size > MAX_FILES)
        throw includeError(call, `the template includes more than ${MAX_FILES} files`);
      const file = `${directory}/${relativePath}`;
      files.add(file);
      const program = await this.#parseIncluded(file, call);
      if (program === undefined) continue;
      library.add(relativePath, program);
      sources.push(program.source.text);
      queue.push(...findIncludeCalls(program));
    }
    const namedFiles = [...files];
    if (computed !== undefined) {
      for (const file of await this.#readDirectory(library, directory, computed, sources)) files.add(file);
    }
    return {
      ...goTemplate([...files], main, library, mainPath),
      namedFiles,
      names: new TagNames(sources, delimiters),
    };
  }

  /** Reads all files that a computed name could refer to, and adds their texts to `sources`. */
  async #readDirectory(
    library: IncludeLibrary,
    directory: string,
    includedAt: IncludeCall,
    sources: string[],
  ): Promise<readonly string[]> {
    const read = async (path: string): Promise<FileContents> => {
      try {
        const text = await this.#read(path, undefined);
        sources.push(text);
        return { text };
      } catch (error) {
        // The compiled template would keep this error after the file has been closed.
        if (error instanceof Error && isUnfinishedFileError(error.cause)) throw error;
        return { error: messageOf(error) };
      }
    };
    try {
      return await library.readDirectory(this.#disk, directory, read, await this.#createLinkCheck(directory));
    } catch (error) {
      const name = 'include with a computed name';
      throw includeError(
        includedAt,
        `${name} needs every file of the templates directory: ${messageOf(error)}`,
        error,
      );
    }
  }

  /**
   * Returns a function that gives an error message for a symbolic link that leads out of the templates directory. Such
   * links aren't followed, because their targets could be arbitrarily large.
   */
  async #createLinkCheck(directory: string): Promise<(path: string) => Promise<string | undefined>> {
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

  /**
   * Returns undefined for a missing file whose call is conditional, as in `{{if fileExists …}}{{include …}}{{end}}`. Only
   * a render that reaches the call fails then.
   */
  async #parseIncluded(path: string, call: IncludeCall): Promise<Program | undefined> {
    try {
      return await this.#parse(path, call.source, call);
    } catch (error) {
      if (call.isConditional && isMissingFile(error)) return undefined;
      throw error;
    }
  }

  /** `includedAt` is the call that includes this file; undefined for the main file. */
  async #parse(
    path: string,
    { delimiters, functions }: Syntax,
    includedAt: IncludeCall | undefined,
  ): Promise<Program> {
    const source = { name: basename(path), text: await this.#read(path, includedAt), delimiters, functions };
    try {
      return new Program(source);
    } catch (error) {
      if (error instanceof ParseError) throw confdError(path, error.message, error);
      throw error;
    }
  }

  #read(path: string, includedAt: IncludeCall | undefined): Promise<string> {
    const createError = (reason: string, cause?: unknown): ConfetdError =>
      includedAt === undefined
        ? confdError(path, reason, cause)
        : includeError(includedAt, `${path} ${reason}`, cause);
    return readTemplateFile(this.#disk, path, createError);
  }
}

/** Wraps Go's error message in confd's. */
function confdError(path: string, reason: string, cause: unknown): ConfetdError {
  const position = cause instanceof ParseError ? cause.position : undefined;
  return new ConfetdError('template', `Unable to process template ${path}, ${reason}`, { cause, position });
}

function includeError({ source, offset }: IncludeCall, reason: string, cause?: unknown): ConfetdError {
  const { message, position } = new ParseError(source.name, lineAt(source.text, offset), reason);
  return new ConfetdError('template', message, { cause, position });
}
