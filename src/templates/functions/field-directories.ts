// A type with fields also matches a directory of those fields, which is how a map of YAML is stored.

import { itemsOfList, type Pair } from '../../backends/index.ts';
import { compileGlob } from '../../lib/index.ts';
import type { FunctionContext } from '../function.ts';
import { fieldsOfType, type OnNearMiss, parseDataType } from '../value-types.ts';
import { newMap, type Value } from '../values.ts';

/** A directory that has at least one of the type's fields, or a misspelling of a required one. */
export interface FieldDirectory {
  readonly key: string;
  /** Its keys as a JSON object of texts. */
  readonly value: string;
  readonly keys: readonly string[];
  /** Each names the key of its field, so that it is no reason to refuse a change of another field. */
  readonly errors: readonly { readonly key: string; readonly message: string }[];
  /** Whether its only error is a missing field, as while it is filled key by key. */
  readonly isIncomplete: boolean;
}

export function escapeGlob(text: string): string {
  return text.replace(/[\\*?[]/g, '\\$&');
}

/** Returns the directories that match a pattern and have no value of their own. There are none for other types. */
export function fieldDirectories(
  context: FunctionContext,
  pattern: string,
  type: string,
  nearMissesOf: (key: string) => OnNearMiss,
): readonly FieldDirectory[] {
  const isLiteral = context.literals.includes(type);
  const fields = fieldsOfType(type, isLiteral).map((field) => {
    const name = field.path.replaceAll('.', '/');
    const glob = `${pattern}/${escapeGlob(name)}${'/*'.repeat(field.listDepth)}`;
    const check = (value: string) => field.checkText(value.trim(), 'its value');
    context.keys.onValidation?.({ kind: 'glob', path: glob, type, check });
    return { ...field, name, glob, compiled: compileGlob(glob), check };
  });
  if (fields.length === 0) return [];
  const checkAll = parseDataType(type, isLiteral);
  const globs = fields.map(({ glob }) => glob);
  const required = fields.flatMap(({ name, isOptional }) => (isOptional ? [] : name));
  return [...(context.keys.globDirectories?.(pattern, globs, required) ?? [])].map(([key, pairs]) => {
    context.tick();
    const keys = pairs.map((pair) => pair.key);
    const errors = pairs.flatMap((pair) => {
      const message = fields.find(({ compiled }) => compiled.matches(pair.key))?.check(pair.value);
      return message === undefined ? [] : { key: pair.key, message };
    });
    const missing = fields.find(
      ({ name, isOptional }) => !isOptional && !keys.some((one) => `${one}/`.startsWith(`${key}/${name}/`)),
    );
    const lists = new Set(fields.flatMap(({ name, listDepth }) => (listDepth > 0 ? `${key}/${name}` : [])));
    const data = dataOf(key, pairs, lists);
    const message = checkAll(data, 'it', nearMissesOf(key));
    const isIncomplete = errors.length === 0 && missing !== undefined;
    if (isIncomplete) errors.push({ key: `${key}/${missing.name}`, message: 'this field is missing' });
    else if (errors.length === 0 && message !== undefined) errors.push({ key: `${key}/`, message });
    return { key, value: JSON.stringify(data), keys, errors, isIncomplete };
  });
}

/** `lists` are the directories that are declared as lists. They remain lists after an item was deleted. */
function dataOf(key: string, pairs: readonly Pair[], lists: ReadonlySet<string>, isField = false): Value {
  const below = pairs.filter((pair) => pair.key !== key);
  if (below.length === 0) return pairs[0]?.value.trim();
  const entries = Map.groupBy(below, (pair) => pair.key.slice(key.length + 1).split('/', 1)[0] ?? '');
  const map = newMap([...entries].map(([name, own]) => [name, dataOf(`${key}/${name}`, own, lists, true)]));
  if (lists.has(key) && Object.keys(map).every((name) => /^\d+$/.test(name))) return Object.values(map);
  return (isField ? itemsOfList(map) : undefined) ?? map;
}
