import type { JsonSchema } from '../../../../src/render/confdir/settings/json-schema.ts';

/** Whether a value is valid according to JSON Schema, draft 7. Supports the keywords of {@link JsonSchema}. */
export function isValid(value: unknown, schema: JsonSchema, root = schema): boolean {
  const matches = (other: JsonSchema): boolean => isValid(value, other, root);
  if (schema.$ref !== undefined) {
    const definition = root.definitions?.[schema.$ref.replace('#/definitions/', '')];
    if (definition === undefined) throw new Error(`${schema.$ref} isn't defined`);
    return matches(definition);
  }
  return (
    (schema.type === undefined || [schema.type].flat().some((type) => type === typeOf(value))) &&
    (schema.enum?.some((choice) => choice === value) ?? true) &&
    (schema.anyOf?.some(matches) ?? true) &&
    (schema.allOf?.every(matches) ?? true) &&
    (schema.not === undefined || !matches(schema.not)) &&
    (schema.if === undefined || !matches(schema.if) || matches(schema.then ?? {})) &&
    meetsKeywordsOfType(value, schema, root)
  );
}

function typeOf(value: unknown): string {
  if (Array.isArray(value)) return 'array';
  return Number.isInteger(value) ? 'integer' : typeof value;
}

function meetsKeywordsOfType(value: unknown, schema: JsonSchema, root: JsonSchema): boolean {
  const { minLength = 0, pattern = '', minimum = -Infinity, maximum = Infinity } = schema;
  const { minItems = 0, items = {}, required = [], properties = {} } = schema;
  if (typeof value === 'string') return value.length >= minLength && new RegExp(pattern, 'u').test(value);
  if (typeof value === 'number') return value >= minimum && value <= maximum;
  if (Array.isArray(value))
    return value.length >= minItems && value.every((item) => isValid(item, items, root));
  if (typeof value !== 'object' || value === null) return true;
  return (
    required.every((key) => key in value) &&
    Object.entries(value).every(([key, item]) => {
      const property = properties[key];
      return property === undefined ? schema.additionalProperties !== false : isValid(item, property, root);
    })
  );
}
