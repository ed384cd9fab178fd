import type { Fields } from '../toml/fields.ts';
import type { JsonSchema } from './json-schema.ts';

/** The type of a setting: how its value is read, and how editors check it. */
export interface ValueType<Value> {
  /** Returns undefined if the key is missing, or if its value is invalid, which is reported to `fields`. */
  read(fields: Fields, key: string): Value | undefined;
  readonly schema: JsonSchema;
  /** Formats a default as a user would write it, if that differs from the value that is read. */
  format?(value: Value): string;
}

interface Details {
  /** What editors, the reference and the man page say, in Markdown. */
  readonly description: string;
  /** Makes the setting required. The text completes the error "KEY is missing: write …". */
  readonly ifMissing?: string;
}

/** One key of a TOML table. */
export interface Setting<Value = unknown, Default = unknown> extends Details {
  readonly key: string;
  readonly type: ValueType<Value>;
  readonly default: Default;
  /** The value that the table has for the key, without the default. */
  given(fields: Fields): Value | undefined;
  /** Like `given`, but applies the default, and reports a required key that is missing. */
  read(fields: Fields): Value | Default;
}

/** The settings of a TOML table, by their names in the code. */
export type Settings = Readonly<Record<string, Setting>>;

/** The values of these settings, by the same names. */
export type Values<Table extends Settings> = {
  readonly [Name in keyof Table]: ReturnType<Table[Name]['read']>;
};

/** Declares a setting. */
export function setting<Value>(
  key: string,
  type: ValueType<Value>,
  details: Details & { readonly default: NoInfer<Value> },
): Setting<Value, Value>;
export function setting<Value>(
  key: string,
  type: ValueType<Value>,
  details: Details,
): Setting<Value, undefined>;
export function setting(
  key: string,
  type: ValueType<unknown>,
  details: Details & { readonly default?: unknown },
): Setting {
  return {
    ...details,
    key,
    type,
    default: details.default,
    given: (fields) => type.read(fields, key),
    read(fields) {
      if (details.ifMissing !== undefined) fields.require(key, details.ifMissing);
      return type.read(fields, key) ?? details.default;
    },
  };
}

export function readAll<Table extends Settings>(fields: Fields, settings: Table): Values<Table> {
  const values: Record<string, unknown> = {};
  for (const [name, one] of Object.entries(settings)) values[name] = one.read(fields);
  return values as Values<Table>;
}

export function hasKey(settings: Settings, key: string): boolean {
  return Object.values(settings).some((one) => one.key === key);
}

export function settingSchema({ type, description, default: value }: Setting): JsonSchema {
  // JSON Schema ignores all keywords next to a reference.
  if (type.schema.$ref !== undefined) return type.schema;
  if (value === undefined) return { description, ...type.schema };
  return { description, default: type.format?.(value) ?? value, ...type.schema };
}

/** The schema of a table with these settings. The table needs at least one of the `alternatives`, if there are any. */
export function tableSchema(settings: Settings, alternatives: readonly Setting[] = []): JsonSchema {
  const all = Object.values(settings);
  const required = all.filter(({ ifMissing }) => ifMissing !== undefined).map(({ key }) => key);
  return {
    type: 'object',
    properties: Object.fromEntries(all.map((one) => [one.key, settingSchema(one)])),
    ...(required.length > 0 && { required }),
    ...(alternatives.length > 0 && { anyOf: alternatives.map(({ key }) => ({ required: [key] })) }),
    additionalProperties: false,
  };
}
