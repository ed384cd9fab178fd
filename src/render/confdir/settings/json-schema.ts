type JsonType = 'string' | 'integer' | 'boolean' | 'array' | 'object';

/** The keywords of JSON Schema, draft 7, that the schema of conf.d uses. */
export interface JsonSchema {
  readonly $schema?: string;
  readonly $ref?: string;
  readonly definitions?: Readonly<Record<string, JsonSchema>>;
  readonly title?: string;
  readonly description?: string | undefined;
  readonly default?: unknown;
  readonly type?: JsonType | readonly JsonType[];
  readonly enum?: readonly string[];
  readonly minLength?: number;
  readonly pattern?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly items?: JsonSchema;
  readonly minItems?: number;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: false;
  readonly anyOf?: readonly JsonSchema[];
  readonly allOf?: readonly JsonSchema[];
  readonly not?: JsonSchema;
  readonly if?: JsonSchema;
  readonly then?: JsonSchema;
}

/**
 * Combines schemas of different types. A keyword applies only to values of its own type, so they can share one object.
 * With `anyOf`, an editor would say only that no alternative matches, and not which key is wrong.
 */
export function union(schemas: readonly JsonSchema[]): JsonSchema {
  const types = [...new Set(schemas.flatMap(({ type }) => type ?? []))];
  return Object.assign({}, ...schemas, { type: types.length === 1 ? types[0] : types });
}
