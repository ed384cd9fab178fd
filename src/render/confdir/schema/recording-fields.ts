import { Fields, MAX_DURATION_MS } from '../toml/fields.js';
import { Positions } from '../toml/positions.js';
import { defaultOf } from './defaults.js';
import { describeKey } from './descriptions.js';
import { type JsonSchema, union } from './json-schema.js';

const TEXT = { type: 'string' } as const;
const DURATION_PATTERN = '^\\+?(0+(\\.0+)?|(([0-9]+\\.?[0-9]*|\\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$';
const MODE_PATTERN = '^(0[oO]?[0-7_]*|[1-7][0-7]{0,3}|0[xX][0-9a-fA-F_]+|0[bB][01_]+)?$';

/**
 * A table without values that records which keys a reader asks for, and as what type. Each nested table exists, so that
 * the reader descends into it.
 */
export class RecordingFields extends Fields {
  /** The key of this table in its parent; '' at the top. */
  readonly #name: string;
  /** The forms of each key. They are functions, because a nested table is read after it was requested. */
  readonly #forms = new Map<string, (() => JsonSchema)[]>();
  readonly #required = new Set<string>();
  #alternatives: readonly string[] = [];

  constructor(name = '') {
    super({}, [], '', new Positions(''), []);
    this.#name = name;
  }

  /**
   * The schema of what has been read. If a reader has only asked whether a key exists, its form depends on its value.
   * The schema then refers to a definition of that name, which the caller must add.
   */
  schema(): JsonSchema {
    const properties = [...this.#forms].map(([key, forms]): [string, JsonSchema] => [
      key,
      forms.length === 0
        ? { $ref: `#/definitions/${key}` }
        : {
            description: describeKey(this.#name, key),
            default: defaultOf(this.#name, key),
            ...union(forms.map((form) => form())),
          },
    ]);
    return {
      type: 'object',
      properties: Object.fromEntries(properties),
      ...(this.#required.size > 0 && { required: [...this.#required] }),
      ...(this.#alternatives.length > 0 && { anyOf: this.#alternatives.map((key) => ({ required: [key] })) }),
      additionalProperties: false,
    };
  }

  override has(key: string): boolean {
    if (!this.#forms.has(key)) this.#forms.set(key, []);
    return false;
  }

  override require(key: string): void {
    this.#required.add(key);
  }

  override requireOneOf(keys: readonly string[]): void {
    this.#alternatives = keys;
  }

  override string(key: string): undefined {
    this.#record(key, () => TEXT);
  }

  override nonEmptyString(key: string): undefined {
    this.#record(key, () => ({ ...TEXT, minLength: 1 }));
  }

  override strings(key: string): undefined {
    this.#record(key, () => ({ type: 'array', items: TEXT }));
  }

  override command(key: string, ifEmpty = 'reject'): undefined {
    this.#record(key, () => ({ ...TEXT, ...(ifEmpty === 'reject' && { minLength: 1 }) }));
    this.#record(key, () => ({ type: 'array', items: TEXT, minItems: 1 }));
  }

  override duration(key: string, minimum = 'positive'): undefined {
    const seconds = { minimum: minimum === 'positive' ? 1 : 0, maximum: MAX_DURATION_MS / 1000 };
    this.#record(key, () => ({ ...TEXT, pattern: DURATION_PATTERN }));
    this.#record(key, () => ({ type: 'integer', ...seconds }));
  }

  override integer(key: string, minimum: number, maximum: number): undefined {
    this.#record(key, () => ({ type: 'integer', minimum, maximum }));
  }

  override boolean(key: string): undefined {
    this.#record(key, () => ({ type: 'boolean' }));
  }

  override choice(key: string, choices: readonly string[]): undefined {
    this.#record(key, () => ({ ...TEXT, enum: choices }));
  }

  override mode(key: string): undefined {
    this.#record(key, () => ({ ...TEXT, pattern: MODE_PATTERN }));
  }

  override table(key: string): Fields {
    const nested = new RecordingFields(key);
    this.#record(key, () => nested.schema());
    return nested;
  }

  override tables(key: string): readonly Fields[] {
    const nested = new RecordingFields(key);
    this.#record(key, () => ({ type: 'array', items: nested.schema() }));
    return [nested];
  }

  #record(key: string, form: () => JsonSchema): void {
    this.#forms.set(key, [...(this.#forms.get(key) ?? []), form]);
  }
}
