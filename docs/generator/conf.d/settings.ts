// The settings of conf.d as the reference shows them, taken from the JSON Schema.
import { Recipes } from '../../../src/render/confdir/recipes/recipes.ts';
import { confdSchema } from '../../../src/render/confdir/schema.ts';
import type { JsonSchema } from '../../../src/render/confdir/settings/json-schema.ts';
import { MODE } from '../../../src/render/confdir/settings/value-types.ts';

/** One key of one table. The texts are Markdown. */
export interface Setting {
  /** `root` for the top of a file. */
  readonly table: string;
  readonly key: string;
  readonly type: string;
  /** A TOML value, `required`, or empty. */
  readonly defaultValue: string;
  readonly description: string;
}

const TYPES: Readonly<Record<string, string>> = {
  string: 'text',
  integer: 'number',
  boolean: 'boolean',
  object: 'table',
  'string,integer': 'duration',
  'string,array': 'command',
  'string,object': 'text or table',
  'object,array': 'table or tables',
};

function typeOf(schema: JsonSchema): string {
  const choices = schema.enum?.map((choice) => `\`"${choice}"\``);
  if (choices !== undefined) return `${choices.slice(0, -1).join(', ')} or ${choices.at(-1)}`;
  if (schema.type === 'array') return schema.items?.type === 'object' ? 'tables' : 'list of texts';
  if (schema.type === 'string' && schema.pattern === MODE.schema.pattern) return 'octal text';
  const name = TYPES[String(schema.type)];
  if (name === undefined) throw new Error(`the type ${String(schema.type)} has no name: add one to TYPES`);
  return name;
}

const root = confdSchema(new Recipes());

/** The schema of a key, with a reference resolved. */
function schemaOf(table: JsonSchema, key: string): JsonSchema {
  const property = table.properties?.[key];
  const schema = property?.$ref === undefined ? property : root.definitions?.[key];
  if (schema === undefined) throw new Error(`the schema has no key ${key}`);
  return schema;
}

function settingsOf(
  table: string,
  schema: JsonSchema,
  keys = Object.keys(schema.properties ?? {}),
): Setting[] {
  return keys.map((key) => {
    const property = schemaOf(schema, key);
    const fallback = property.default === undefined ? '' : `\`${JSON.stringify(property.default)}\``;
    return {
      table,
      key,
      type: typeOf(property),
      defaultValue: schema.required?.includes(key) ? 'required' : fallback,
      description: property.description ?? '',
    };
  });
}

const template = schemaOf(root, 'template');

export const SETTINGS: readonly Setting[] = [
  ...settingsOf('root', root),
  ...settingsOf('template', template),
  ...['group', 'hook'].flatMap((table) => settingsOf(table, schemaOf(root, table).items ?? {})),
  ...['wait', 'probe', 'rollout'].flatMap((table) => settingsOf(table, schemaOf(template, table))),
  // The other keys of `service` belong to its recipe.
  ...settingsOf('service', schemaOf(template, 'service'), ['name', 'allow_restart']),
];
