import { formatFloat } from '../../lib/text/index.ts';
import { sortedEntries } from '../fmt/format.ts';
import { type FunctionContext, FunctionError, goErrorPrefix } from '../function.ts';
import { phrase, plain } from '../phrase.ts';
import {
  describeValue,
  Float64,
  isAbsent,
  isList,
  isMap,
  Time,
  Uint,
  type Value,
  type ValueMap,
} from '../values.ts';
import { sizeCounter } from './json.ts';

/**
 * Writes a map as TOML with sorted keys and plain values before tables; absent values are omitted. Decision 15 says why
 * no library does this.
 */
export function marshalToml(context: FunctionContext, value: Value): string {
  const { language } = context;
  if (!isMap(value))
    throw new FunctionError(
      phrase`${plain(goErrorPrefix(context, 'toTOML'))}a map was expected, not ${describeValue(value)}`,
    );
  const lines: string[] = [];
  const count = sizeCounter(context);
  const add = (line: string): void => {
    count(`${line}\n`);
    lines.push(line);
  };
  const writeTable = (map: ValueMap, path: readonly string[]): void => {
    const entries = sortedEntries(map).filter(([, item]) => !isAbsent(item));
    for (const [name, item] of entries) {
      if (!isTable(item)) add(`${formatKey(name)} = ${formatInline(item, language, count)}`);
    }
    for (const [name, item] of entries) {
      if (!isTable(item)) continue;
      const inner = [...path, formatKey(name)];
      for (const entry of isList(item) ? item : [item]) {
        if (lines.length > 0) add('');
        add(isList(item) ? `[[${inner.join('.')}]]` : `[${inner.join('.')}]`);
        writeTable(entry as ValueMap, inner);
      }
    }
  };
  writeTable(value, []);
  return lines.join('\n');
}

/** Whether a value is written as a table: a map, or a list that contains only maps. */
function isTable(value: Value): value is ValueMap | readonly Value[] {
  return isMap(value) || (isList(value) && value.length > 0 && value.every(isMap));
}

function formatKey(name: string): string {
  return /^[A-Za-z0-9_-]+$/.test(name) ? name : formatString(name);
}

/** JSON's escapes are valid in TOML, which additionally requires some control characters to be escaped. */
function formatString(value: string): string {
  return JSON.stringify(value).replace(/\x7f/g, '\\u007f');
}

function formatInline(
  value: Value,
  language: FunctionContext['language'],
  count: (part: string) => string,
): string {
  if (typeof value === 'string') return formatString(value);
  if (typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean')
    return String(value);
  if (value instanceof Uint) return String(value.value);
  if (value instanceof Float64) return formatTomlFloat(value.value, language);
  if (value instanceof Time) return new Date(value.unixMs).toISOString();
  const inner = (item: Value): string => count(formatInline(item, language, count));
  if (isList(value)) return `[${value.map(inner).join(', ')}]`;
  if (isMap(value)) {
    return `{${sortedEntries(value)
      .map(([name, item]) => `${formatKey(name)} = ${inner(item)}`)
      .join(', ')}}`;
  }
  throw new FunctionError(phrase`toTOML: ${describeValue(value)} cannot be written in TOML`);
}

/**
 * In Go templates floats stay floats. Handlebars doesn't distinguish 8080 from 8080.0, and a port must be an integer.
 */
function formatTomlFloat(value: number, language: FunctionContext['language']): string {
  if (language === 'handlebars' && Number.isSafeInteger(value)) return String(value);
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  const digits = formatFloat(value, 'f', -1);
  return digits.includes('.') ? digits : `${digits}.0`;
}
