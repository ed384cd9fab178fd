import { isUtf8 } from 'node:buffer';
import { invalidUtf8Position } from '../../../../lib/text/index.js';
import type { Template, TemplateDisk, TemplateEngine } from '../../types.js';
import { MAX_FILES, readTemplateFile } from '../files.js';
import { parseHandlebars } from './parse.js';
import { failure, type Reference, type Site, Sites } from './sites.js';
import { makeStrict } from './strict.js';
import { handlebarsTemplate } from './template.js';

/** `.hbs`: Handlebars in a strict form; see strict.ts. */
export class HandlebarsEngine implements TemplateEngine {
  readonly extension = '.hbs';
  readonly #disk: TemplateDisk;

  constructor(disk: TemplateDisk) {
    this.#disk = disk;
  }

  async compile(path: string, directory: string, role?: 'partial'): Promise<Template> {
    const sites = new Sites();
    const data = role === 'partial' ? 'unknown' : 'root';
    const main = makeStrict(parseHandlebars(await this.#read(path, undefined), path), path, sites, data);
    const files = [path];
    const partials = new Map<string, hbs.AST.Program>();
    const open: Reference[] = [...main.references];
    for (let reference = open.shift(); reference !== undefined; reference = open.shift()) {
      const { name, site } = reference;
      if (partials.has(name)) continue;
      if (partials.size >= MAX_FILES)
        throw failure(site, `the template includes more than ${MAX_FILES} files`);
      const file = `${directory}/${name}.hbs`;
      const partial = makeStrict(parseHandlebars(await this.#read(file, site), file), file, sites, 'unknown');
      partials.set(name, partial.program);
      files.push(file);
      open.push(...partial.references);
    }
    return handlebarsTemplate(files, main.program, partials, sites);
  }

  /** `asked` is the position at which another file includes this one. */
  async #read(path: string, asked: Site | undefined): Promise<string> {
    const place = asked ?? { file: path, line: 1, column: 1, text: '' };
    const bytes = await readTemplateFile(this.#disk, path, (why, cause) =>
      failure(place, `${path} ${why}`, cause),
    );
    if (isUtf8(bytes)) return bytes.toString('utf8');
    const bad = { file: path, ...invalidUtf8Position(bytes), text: '' };
    throw failure(bad, 'not UTF-8 text: save the template in that encoding');
  }
}
