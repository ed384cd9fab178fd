import type { CompileOptions, TemplateEngine } from '../../template-engine.js';
import type { Template, TemplateDisk } from '../../types.js';
import { MAX_FILES, readTemplateFile } from '../files.js';
import { LocationTable, type PartialReference, type SourceLocation, templateError } from './locations.js';
import { parseHandlebars } from './parse.js';
import { makeStrict } from './strict.js';
import { handlebarsTemplate } from './template.js';

/** The engine for `.hbs` files: Handlebars, but unknown names and mismatched types are errors (strict.ts). */
export class HandlebarsEngine implements TemplateEngine {
  readonly extension = '.hbs';
  readonly #disk: TemplateDisk;

  constructor(disk: TemplateDisk) {
    this.#disk = disk;
  }

  async compile(
    path: string,
    directory: string,
    { isPartial = false }: CompileOptions = {},
  ): Promise<Template> {
    const locations = new LocationTable();
    const rootType = isPartial ? 'unknown' : 'root';
    const main = makeStrict(
      parseHandlebars(await this.#read(path, undefined), path),
      path,
      locations,
      rootType,
    );
    const files = [path];
    const partials = new Map<string, hbs.AST.Program>();
    const queue: PartialReference[] = [...main.references];
    for (let reference = queue.shift(); reference !== undefined; reference = queue.shift()) {
      const { name, location } = reference;
      if (partials.has(name)) continue;
      if (partials.size >= MAX_FILES)
        throw templateError(location, `the template includes more than ${MAX_FILES} files`);
      const file = `${directory}/${name}.hbs`;
      const partial = makeStrict(
        parseHandlebars(await this.#read(file, location), file),
        file,
        locations,
        'unknown',
      );
      partials.set(name, partial.program);
      files.push(file);
      queue.push(...partial.references);
    }
    return handlebarsTemplate(files, main.program, partials, locations);
  }

  /** `includedAt` is the position that includes this file; undefined for the main file. */
  #read(path: string, includedAt: SourceLocation | undefined): Promise<string> {
    const location = includedAt ?? { file: path, line: 1, column: 1, text: '' };
    return readTemplateFile(this.#disk, path, (reason, cause) =>
      templateError(location, `${path} ${reason}`, cause),
    );
  }
}
