import { messageOf } from '../../../lib/index.js';
import type { CommandSpec } from '../../../lib/subprocess/index.js';
import { namesAFile } from '../../../lib/subprocess/index.js';
import { nearest } from '../../../lib/text/index.js';
import type { Fields } from '../toml/fields.js';
import { settingsIn } from './placeholders.js';

/** Reads the texts of a recipe, and reports placeholders that aren't settings. */
export class RecipeTexts {
  readonly #settings: readonly string[];

  constructor(settings: readonly string[]) {
    this.#settings = settings;
  }

  text(fields: Fields, key: string): string | undefined {
    return this.#checked(fields, key, fields.name(key));
  }

  texts(fields: Fields, key: string): readonly string[] | undefined {
    return this.#checked(fields, key, fields.texts(key));
  }

  /** A command that is run for one file. */
  command(fields: Fields, key: string): CommandSpec | undefined {
    return this.#checked(fields, key, fields.command(key));
  }

  /** A command that is run for the service as a whole, so it can't depend on one file. */
  serviceCommand(fields: Fields, key: string): CommandSpec | undefined {
    const spec = this.command(fields, key);
    if (spec === undefined || !namesAFile(spec)) return spec;
    return fields.error(
      key,
      `${key} applies to the whole service, not to one file: use a setting such as {{config}}`,
    );
  }

  pattern(fields: Fields, key: string): string | undefined {
    const source = this.text(fields, key);
    return source === undefined || isPattern(fields, key, source) ? source : undefined;
  }

  patterns(fields: Fields, key: string): readonly string[] | undefined {
    const sources = this.texts(fields, key);
    return sources?.every((source) => isPattern(fields, key, source)) === true ? sources : undefined;
  }

  /** Regular expressions whose first group is an address. */
  addresses(fields: Fields, key: string): readonly string[] | undefined {
    const sources = this.patterns(fields, key);
    for (const source of sources ?? []) {
      if (new RegExp(`${withoutPlaceholders(source)}|`).exec('')?.length === 1) {
        return fields.error(
          key,
          `${JSON.stringify(source)} has no group: put the part that matches the address into parentheses`,
        );
      }
    }
    return sources;
  }

  #checked<T extends string | readonly string[]>(
    fields: Fields,
    key: string,
    value: T | undefined,
  ): T | undefined {
    for (const name of settingsIn([value ?? ''].flat().join('\n'))) {
      if (this.#settings.includes(name)) continue;
      const near = nearest(name, [...this.#settings, 'src', 'dest']);
      const hint = near === undefined ? `write ${name} = "…" under [settings]` : `did you mean {{${near}}}?`;
      return fields.error(key, `${key}: {{${name}}} is not a setting of this recipe: ${hint}`);
    }
    return value;
  }
}

function isPattern(fields: Fields, key: string, source: string): boolean {
  try {
    new RegExp(withoutPlaceholders(source), 'm');
    return true;
  } catch (error) {
    const reason = messageOf(error).replace(/^.*: /, '').toLowerCase();
    fields.error(key, `${JSON.stringify(source)} is not a valid regular expression: ${reason}`);
    return false;
  }
}

function withoutPlaceholders(source: string): string {
  return source.replace(/\{\{\{?[^{}]*\}?\}\}/g, 'x');
}
