import { byteLength, bytesOf, byteText, compareBytes, goQuote, parseBool } from '../../../lib/text/index.js';
import { define, type FunctionContext, FunctionError, hint } from '../function.js';
import { base64Fault } from '../text/base64.js';
import { sortedEntries } from '../text/format/format.js';
import { parseJson, writeJson } from '../text/json.js';
import { writeToml } from '../text/toml.js';
import { writeYaml } from '../text/yaml.js';
import { describe, isAbsent, isList, isMap, newMap, type Value, type ValueMap } from '../values.js';
import { wholeNumber } from './numbers.js';

/** Functions for maps and lists, and for their text formats. */
export const dataFunctions = [
  define('json', ['text'], 'any', (context, text) => parseJson(text, context, 'object') ?? newMap([])),
  define('jsonArray', ['text'], 'list', (context, text) => parseJson(text, context, 'array') ?? []),
  define('fromJson', ['text'], 'any', (context, text) => parseJson(text, context)),
  define('toJson', ['any'], 'text', (context, value) => writeJson(context, value)),
  define('toJSON', ['any'], 'text', (context, value) => writeJson(context, value)),
  define('toYAML', ['any'], 'text', (context, value) => writeYaml(context, value)),
  define('toTOML', ['any'], 'text', (context, value) => writeToml(context, value)),
  define('toPrettyJson', ['any'], 'text', (context, value) => writeJson(context, value, '  ')),
  define('map', ['any...'], 'any', (context, ...entries) => mapOf(context, entries)),
  define('dict', ['any...'], 'any', (context, ...entries) => mapOf(context, entries)),
  define('list', ['any...'], 'list', (_, ...items) => items),
  define('hasKey', ['map', 'text'], 'boolean', (_, map, key) => Object.hasOwn(map, key)),
  define('keys', ['map'], 'texts', (_, map) => Object.keys(map).sort(compareBytes)),
  define('values', ['map'], 'list', (_, map) => sortedEntries(map).map(([, value]) => value)),
  define('append', ['list', 'any'], 'list', (context, list, item) => {
    context.reserve(list.length + 1);
    return [...list, item];
  }),
  define('pluck', ['text', 'map...'], 'list', (_, key, ...maps) =>
    maps.filter((map) => Object.hasOwn(map, key)).map((map) => map[key]),
  ),
  define('len', ['any'], 'number', (_, value) => {
    if (typeof value === 'string') return byteLength(value);
    if (isList(value)) return value.length;
    if (isMap(value)) return Object.keys(value).length;
    throw new FunctionError(`${describe(value)} has no length`);
  }),
  define('index', ['any', 'any...'], 'any', (_, value, ...steps) => steps.reduce<Value>(element, value)),
  define('slice', ['any', 'int?', 'int?'], 'any', (_, value, from, to) => {
    if (typeof value !== 'string' && !isList(value))
      throw new FunctionError(`${describe(value)} has no parts`);
    const length = typeof value === 'string' ? byteLength(value) : value.length;
    const begin = from ?? 0;
    const end = to ?? length;
    if (begin < 0 || end > length || begin > end) {
      throw new FunctionError(`slice ${begin} to ${end} is out of range (there are ${length})`);
    }
    return typeof value === 'string'
      ? byteText(bytesOf(value).subarray(begin, end))
      : value.slice(begin, end);
  }),
  define('base64Encode', ['text'], 'text', (context, text) => {
    context.reserve(text.length * 2);
    return bytesOf(text).toString('base64');
  }),
  define('base64Decode', ['text'], 'text', (context, text) => {
    const at = base64Fault(text);
    if (at === undefined) return byteText(Buffer.from(text, 'base64'));
    throw new FunctionError(
      `illegal base64 data at input byte ${at}${hint(context, 'standard base64 with its padding was expected')}`,
    );
  }),
  define('parseBool', ['text'], 'boolean', (context, text) => {
    const value = parseBool(text);
    if (value !== undefined) return value;
    const fault = `strconv.ParseBool: parsing ${goQuote(text)}: invalid syntax`;
    throw new FunctionError(fault + hint(context, 'true or false was expected'));
  }),
];

function mapOf(context: FunctionContext, entries: readonly Value[]): ValueMap {
  if (entries.length % 2 !== 0) {
    throw new FunctionError(`invalid map call${hint(context, 'a value is missing after the last key')}`);
  }
  const pairs: [string, Value][] = [];
  for (let at = 0; at < entries.length; at += 2) {
    const key = entries[at];
    if (typeof key !== 'string') {
      throw new FunctionError(`map keys must be strings${hint(context, `not ${describe(key)}`)}`);
    }
    pairs.push([key, entries[at + 1]]);
  }
  return newMap(pairs);
}

/**
 * Returns a list's element (indexes start at 0), a map's value (undefined if missing), or a byte of a string, as in Go.
 */
function element(value: Value, step: Value): Value {
  if (isMap(value)) {
    if (typeof step !== 'string')
      throw new FunctionError(`a map is indexed by text, not by ${describe(step)}`);
    return Object.hasOwn(value, step) ? value[step] : undefined;
  }
  if (!isList(value) && typeof value !== 'string') {
    const what = isAbsent(value) ? 'an absent value' : describe(value);
    throw new FunctionError(`${what} can't be indexed by ${describe(step)}`);
  }
  const place = wholeNumber(step);
  if (place === undefined) {
    throw new FunctionError(`a list is indexed by a whole number, not by ${describe(step)}`);
  }
  const elements = typeof value === 'string' ? bytesOf(value) : value;
  if (place < 0 || place >= elements.length) {
    throw new FunctionError(`index out of range: ${place} (there are ${elements.length}, counted from 0)`);
  }
  return elements[place];
}
