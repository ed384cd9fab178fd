import { posix } from 'node:path';
import type { TemplateFunction } from '../../function.ts';
import { functions as builtInFunctions } from '../../functions/registry.ts';
import { TagNames } from '../../tag-names.ts';
import type { CompileOptions, TemplateEngine } from '../../template-engine.ts';
import type { Template, TemplateDisk } from '../../types.ts';
import { isMissingFile, listDirectory, MAX_FILES, readTemplateFile } from '../files.ts';
import { type SourceLocation, templateError } from './locations.ts';
import { Handlebars, parseHandlebars } from './parse.ts';
import { HandlebarsRun, type Program, SITE_HELPER } from './run.ts';
import { type PartialReference, Sites, TemplateAnalysis } from './sites.ts';
import { addChecks } from './statements.ts';

/** Maximum number of files and directories that are searched for the partials that a computed name can mean. */
const MAX_DIRECTORY_ENTRIES = 1000;
const EXTENSION = /\.hbs$/i;

/**
 * The engine for `.hbs` files: Handlebars with the keys as data (directory.ts). It doesn't escape HTML, and a value
 * that is missing or ambiguous is an error. statements.ts and expressions.ts add the checks, and run.ts renders.
 */
export class HandlebarsEngine implements TemplateEngine {
  readonly extension = '.hbs';
  readonly #disk: TemplateDisk;

  constructor(disk: TemplateDisk) {
    this.#disk = disk;
  }

  compile(
    path: string,
    directory: string,
    { isPartial = false, functions = builtInFunctions }: CompileOptions = {},
  ): Promise<Template> {
    return new Compilation(this.#disk, directory, functions).template(path, isPartial);
  }
}

/** Compiles a template and its partials. */
class Compilation {
  readonly #disk: TemplateDisk;
  readonly #directory: string;
  readonly #functions: ReadonlyMap<string, TemplateFunction>;
  readonly #analysis = new TemplateAnalysis();
  readonly #listings = new Map<string, readonly string[]>();
  readonly #partials = new Map<string, Program>();
  readonly #files = new Set<string>();
  /** The texts of the files, the main one first. */
  readonly #sources: string[] = [];

  constructor(disk: TemplateDisk, directory: string, functions: ReadonlyMap<string, TemplateFunction>) {
    this.#disk = disk;
    this.#directory = directory;
    this.#functions = functions;
  }

  async template(path: string, isPartial: boolean): Promise<Template> {
    const { sites, references, inlinePartials, keyPaths } = this.#analysis;
    const start = { file: path, line: 1, column: 1, text: '' };
    const main = await this.#file(path, start, isPartial);
    const missing: { reference: PartialReference; error: unknown }[] = [];
    // The list grows while the files are compiled.
    for (const reference of references) {
      await this.#addPartial(reference).catch((error: unknown) => {
        if (fileOf(reference.name) !== undefined && !isMissingFile(error)) throw error;
        missing.push({ reference, error });
      });
    }
    for (const { reference, error } of missing) {
      // A layout can use an inline partial that the including file defines.
      if (inlinePartials.has(reference.name)) continue;
      const file = fileOf(reference.name);
      if (file === undefined || !(reference.hasFallback || isPartial)) throw error;
      if (reference.hasFallback) this.#files.add(`${this.#directory}/${file}`);
    }
    const namedFiles = [...this.#files];
    const namedPaths = [...keyPaths];
    const { dynamicPartial } = this.#analysis;
    if (dynamicPartial !== undefined) await this.#addDirectory(dynamicPartial);
    const compiled = { start, source: this.#sources[0] ?? '', main, partials: this.#partials, sites };
    return {
      files: [...this.#files],
      namedFiles,
      keyPaths: namedPaths,
      names: new TagNames(this.#sources),
      render: (context) => new HandlebarsRun(context, compiled).render(),
    };
  }

  async #addPartial({ name, location }: Pick<PartialReference, 'name' | 'location'>): Promise<void> {
    if (this.#partials.has(name)) return;
    const file = fileOf(name);
    if (file === undefined)
      throw templateError(location, `${JSON.stringify(name)} is not a path under the templates directory`);
    if (this.#partials.size >= MAX_FILES)
      throw templateError(location, `the template includes more than ${MAX_FILES} files`);
    this.#partials.set(name, await this.#file(await this.#pathOf(file), location, true));
  }

  /** The path of a partial's file, whose extension may be in another case. */
  async #pathOf(file: string): Promise<string> {
    const path = `${this.#directory}/${file}`;
    const [directory, wanted] = [posix.dirname(path), posix.basename(path)];
    // The file may be readable in a directory that can't be listed.
    const names =
      this.#listings.get(directory) ?? (await this.#disk.list(directory).catch((): readonly string[] => []));
    this.#listings.set(directory, names);
    const found = names.includes(wanted)
      ? wanted
      : names.find((name) => name.replace(EXTENSION, '.hbs') === wanted);
    return found === undefined ? path : `${directory}/${found}`;
  }

  /** Adds every `.hbs` file as a partial. An error in one of them only fails a render that uses it. */
  async #addDirectory(location: SourceLocation): Promise<void> {
    const paths = [this.#directory];
    for (const path of paths) {
      const names = await listDirectory(this.#disk, path);
      if (names !== undefined || EXTENSION.test(path)) this.#files.add(path);
      paths.push(...(names ?? []).filter((name) => !name.startsWith('.')).map((name) => `${path}/${name}`));
      if (paths.length > MAX_DIRECTORY_ENTRIES) {
        const reason = `${this.#directory} has more than ${MAX_DIRECTORY_ENTRIES} files`;
        throw templateError(location, `the name of this partial can't be computed, because ${reason}`);
      }
      if (names !== undefined || !EXTENSION.test(path)) continue;
      const name = path.slice(this.#directory.length + 1, -'.hbs'.length);
      await this.#addPartial({ name, location }).catch((error: unknown) => {
        this.#partials.set(name, () => {
          throw error;
        });
      });
    }
    // A file may name another one with its extension.
    for (const { name } of this.#analysis.references) {
      const program = this.#partials.get(name.replace(EXTENSION, ''));
      if (program !== undefined) this.#partials.set(name, program);
    }
  }

  /** `location` is where an error in reading the file is reported. */
  async #file(path: string, location: SourceLocation, isPartial: boolean): Promise<Program> {
    const source = await readTemplateFile(this.#disk, path, (reason, cause) =>
      templateError(location, `${path} ${reason}`, cause),
    );
    this.#sources.push(source);
    this.#files.add(path);
    const sites = new Sites(path, this.#analysis);
    const usage = this.#analysis.usageOf(path.replace(`${this.#directory}/`, ''));
    const program = addChecks(parseHandlebars(source, path), sites, this.#functions, { isPartial, usage });
    return Handlebars.compile(program, {
      noEscape: true,
      // Parsing has already removed the lines of tags that stand alone.
      ignoreStandalone: true,
      knownHelpersOnly: true,
      knownHelpers: { [SITE_HELPER]: true },
    });
  }
}

/** Returns a partial's path below the templates directory; undefined if its name would lead out of that. */
function fileOf(name: string): string | undefined {
  if (name.split('/').some((segment) => /^\.*$|[\0\\]/.test(segment))) return undefined;
  return EXTENSION.test(name) ? name : `${name}.hbs`;
}
