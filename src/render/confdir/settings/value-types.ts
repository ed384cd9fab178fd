// The types that a setting can have. Each pairs a reader of toml/fields.ts with the JSON Schema of what it accepts.

import type { CommandSpec } from '../../../lib/subprocess/index.ts';
import { type Fields, MAX_DURATION_MS } from '../toml/fields.ts';
import { union } from './json-schema.ts';
import { type Setting, type Settings, tableSchema, type ValueType } from './setting.ts';

const STRING = { type: 'string' } as const;
const DURATION_PATTERN = '^\\+?(0+(\\.0+)?|(([0-9]+\\.?[0-9]*|\\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$';
const MODE_PATTERN = '^(0[oO]?[0-7_]*|[1-7][0-7]{0,3}|0[xX][0-9a-fA-F_]+|0[bB][01_]+)?$';

export const BOOLEAN: ValueType<boolean> = {
  read: (fields, key) => fields.boolean(key),
  schema: { type: 'boolean' },
};

export const TEXT: ValueType<string> = {
  read: (fields, key) => fields.nonEmptyString(key),
  schema: { ...STRING, minLength: 1 },
};

/** As in confd, an empty text counts as a missing key. */
export const TEXT_OR_EMPTY: ValueType<string> = {
  read: (fields, key) => fields.string(key) || undefined,
  schema: STRING,
};

/** Without `/` and `#`, a name can't be mistaken for the path of a file, or for a hook's default name. */
const HOOK_NAME_PATTERN = /^\w[\w.-]{0,63}$/;

export const HOOK_NAME: ValueType<string> = {
  read(fields, key) {
    const name = fields.string(key);
    if (name === undefined || HOOK_NAME_PATTERN.test(name)) return name;
    return fields.error(
      key,
      `${key} is not valid: expected up to 64 letters, digits, _, . and -, such as "migrate-db", with no . or - at the beginning`,
    );
  },
  schema: { ...STRING, pattern: HOOK_NAME_PATTERN.source },
};

export const MODE: ValueType<number> = {
  read: (fields, key) => fields.mode(key),
  schema: { ...STRING, pattern: MODE_PATTERN },
};

export function integer(minimum: number, maximum = Number.MAX_SAFE_INTEGER): ValueType<number> {
  return {
    read: (fields, key) => fields.integer(key, minimum, maximum),
    schema: { type: 'integer', minimum, maximum },
  };
}

/** The value, and so the default, is in milliseconds. */
export function duration(minimum: 'zero' | 'positive' = 'positive'): ValueType<number> {
  return {
    read: (fields, key) => fields.duration(key, minimum),
    schema: union([
      { ...STRING, pattern: DURATION_PATTERN },
      { type: 'integer', minimum: minimum === 'positive' ? 1 : 0, maximum: MAX_DURATION_MS / 1_000 },
    ]),
    format: (ms) => `${ms / 1_000}s`,
  };
}

/** `aliases` are further names for some of the `choices`. */
export function choice<const Choice extends string>(
  choices: readonly Choice[],
  aliases: Readonly<Record<string, NoInfer<Choice>>> = {},
): ValueType<Choice> {
  const names = [...choices, ...Object.keys(aliases)];
  return {
    read(fields, key) {
      const name = fields.choice(key, names);
      return name === undefined ? undefined : (choices.find((one) => one === name) ?? aliases[name]);
    },
    schema: { ...STRING, enum: names },
  };
}

/** `example` is for the error about a value of another type. */
export function texts(example?: string): ValueType<readonly string[]> {
  return {
    read: (fields, key) => fields.strings(key, example),
    schema: { type: 'array', items: STRING },
  };
}

const DELIMITERS_EXAMPLE = '["[[", "]]"]';
type Delimiters = readonly [left: string, right: string];

export const DELIMITERS: ValueType<Delimiters> = {
  read(fields, key) {
    const words = fields.strings(key, DELIMITERS_EXAMPLE);
    if (words === undefined || areDelimiters(words)) return words;
    return fields.error(key, `${key} must be two texts without spaces, such as ${DELIMITERS_EXAMPLE}`);
  },
  schema: texts().schema,
};

export function areDelimiters(words: readonly string[]): words is Delimiters {
  return Array.isArray(words) && words.length === 2 && words.every((word) => /^\S+$/.test(word));
}

/** With `unset`, an empty text counts as a missing key, as in confd. */
export function command(ifEmpty: 'reject' | 'unset' = 'reject'): ValueType<CommandSpec> {
  return {
    read: (fields, key) => fields.command(key, ifEmpty),
    schema: union([ifEmpty === 'reject' ? TEXT.schema : STRING, { ...texts().schema, minItems: 1 }]),
  };
}

/** A nested table, whose settings the caller reads. `example` is for the error about a value of another type. */
export function table(settings: Settings, example: string): ValueType<Fields> {
  return { read: (fields, key) => fields.table(key, example), schema: tableSchema(settings) };
}

/** The tables of `[[key]]`. Each needs one of the `alternatives`, if there are any. */
export function tables(settings: Settings, alternatives?: readonly Setting[]): ValueType<readonly Fields[]> {
  const items = tableSchema(settings, alternatives);
  return { read: (fields, key) => fields.tables(key), schema: { type: 'array', items } };
}

/** Either `[key]` or `[[key]]`. */
export function tableOrTables(settings: Settings, example: string): ValueType<readonly Fields[]> {
  return {
    read: (fields, key) =>
      fields.isList(key) ? fields.tables(key) : [fields.table(key, example) ?? []].flat(),
    schema: union([table(settings, example).schema, tables(settings).schema]),
  };
}

/** The name of a service, or a table. The keys of the table depend on the recipes, so schema.ts defines them. */
export const NAME_OR_TABLE: ValueType<string | Fields> = {
  read: (fields, key) =>
    fields.isTable(key) ? fields.table(key, '{ name = "nginx" }') : fields.nonEmptyString(key),
  schema: { $ref: '#/definitions/service' },
};
