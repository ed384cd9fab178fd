import { isIPv4, isIPv6 } from 'node:net';
import { messageOf } from '../lib/index.ts';
import { closestMatch, printableLine, truncated } from '../lib/text/index.ts';
import { unmarshalJson } from './encoding/json.ts';
import { FunctionError } from './function.ts';
import { scalarText } from './functions/conversions.ts';
import { compilePattern } from './functions/regex.ts';
import { phrase, plain } from './phrase.ts';
import { parseSwitch, SWITCH_WORDS } from './switches.ts';
import { Float64, isAbsent, isList, isMap, type Value, type ValueMap } from './values.ts';

/**
 * Returns why a value is invalid, such as `its value must be …`; undefined if it is valid. Never quotes the value. White
 * space around the value is ignored, so only the trimmed value is safe to print.
 */
export type ValueCheck = (value: string, onNearMiss?: OnNearMiss) => string | undefined;

/** Gets an undeclared field whose name is almost that of an absent optional field. */
export type OnNearMiss = (found: string, declared: string) => void;

interface StringFormat {
  /** Describes the valid values, to follow "must be" in a message. */
  readonly expected: string;
  readonly accepts: (text: string) => boolean;
}

export const NAME: StringFormat = {
  expected: 'a name of at most 63 letters, digits, "_", "." and "-" that begins with neither "." nor "-"',
  accepts: (text) => /^\w[\w.-]{0,62}$/.test(text),
};

const PORT = range(1, 65_535);

const TYPES: ReadonlyMap<string, StringFormat> = new Map([
  ['ip:port', { expected: 'IP:PORT, such as 10.0.0.1:80', accepts: withPort(isIpBeforePort) }],
  ['host:port', { expected: 'HOST:PORT, such as db.internal:80', accepts: withPort(isHost) }],
  ['ip', { expected: 'an IP address, such as 10.0.0.1 or fd00::1', accepts: isIp }],
  ['host', { expected: 'a host name or an IP address, such as db.internal or [fd00::1]', accepts: isHost }],
  ['port', PORT],
  ['cidr', { expected: 'an address or a range, such as 10.0.0.1, 10.0.0.0/8 or fd00::/8', accepts: isCidr }],
  ['url', { expected: 'a URL without user, query or escapes, such as http://10.0.0.1:80/a', accepts: isUrl }],
  ['name', NAME],
  ['number', { expected: 'a decimal number without leading zeros', accepts: isNumber }],
  ['size', { expected: 'a size, such as 512, 64k, 10m or 1g', accepts: isSize }],
  ['duration', { expected: 'a duration with its unit, such as 500ms, 30s or 5m', accepts: isDuration }],
  [
    'bool',
    { expected: SWITCH_WORDS, accepts: (text) => text === text.trim() && parseSwitch(text) !== undefined },
  ],
  ['json', { expected: 'a JSON object', accepts: (text) => isMap(tryParseJson(text)) }],
  ['jsonArray', { expected: 'a JSON array', accepts: (text) => isList(tryParseJson(text)) }],
]);

/**
 * Parses the TYPE argument of `validGets` and `validGetv`. The value of a key is text, so it has a list or fields as JSON.
 * Unless the type is a literal of the template, it may come from a secret, and no check quotes its regular expressions.
 * @throws {FunctionError} If there is no such type.
 */
export function parseValueType(source: string, isLiteral = false): ValueCheck {
  const check = parseDataType(source, isLiteral);
  if (!isCompoundType(source)) return (value) => check(value.trim(), 'its value');
  const [isExpected, expected] = LIST_TYPE.test(source) ? [isList, 'array'] : [isMap, 'object'];
  return (value, onNearMiss) => {
    const data = tryParseJson(value.trim());
    return isExpected(data) ? check(data, 'its value', onNearMiss) : `its value must be a JSON ${expected}`;
  };
}

/** Whether a type is that of a list or a map. */
export function isCompoundType(source: string): boolean {
  return !source.startsWith('/') && /^\[|=/.test(source);
}

/** Like {@link ValueCheck}, for data that is already parsed and trimmed. `subject` is what the message calls it. */
type DataCheck = (data: Value, subject: string, onNearMiss?: OnNearMiss) => string | undefined;

const LIST_TYPE = /^\[(.+)\]$/s;
/** A field with its type. A regular expression may have any characters, and ends at the slash before the next field. */
const FIELD = /[^\s=]*=\[*\/(?:\\(?:.|$)|[^\\])*?(?:\/\]*(?=\s+[^\s=]+=)|$)|\S+/gs;
const FIELD_PARTS = /^([^=?]+)(\??)=(\[*\/.*|[^=]+)$/s;
const MAX_SHOWN_PATTERN = 200;

/**
 * Parses a type such as `ip:port`, `1..256` or `/a|b/`, a list such as `[host]`, or the fields of a map, such as
 * `hosts=[ip] meta.zone=name weight?=1..256`.
 * @throws {FunctionError} If there is no such type.
 */
export function parseDataType(source: string, isLiteral: boolean): DataCheck {
  if (source.startsWith('/')) return matching(source, isLiteral);
  const itemType = LIST_TYPE.exec(source)?.[1];
  if (itemType !== undefined) return listOf(parseDataType(itemType, isLiteral));
  if (source.includes('=')) return mapWith(source.trim().match(FIELD) ?? [], isLiteral);
  const { accepts, expected } = stringFormat(source);
  // A number is valid only for numeric types, because the string functions would reject it.
  const acceptsNumbers = /^(port|number|size|bool)$|\.\./.test(source);
  return (data, subject) => {
    if (source === 'bool' && typeof data === 'boolean') return undefined;
    const text = (acceptsNumbers ? numberText(data) : undefined) ?? data;
    return typeof text === 'string' && accepts(text) ? undefined : `${subject} must be ${expected}`;
  };
}

/** `source` is a regular expression between slashes. Numbers and booleans are matched as they are printed. */
function matching(source: string, isLiteral: boolean): DataCheck {
  const shown = printableLine(truncated(source, MAX_SHOWN_PATTERN));
  if (source.length < 2 || !source.endsWith('/'))
    throw new FunctionError(
      phrase`${shown} is not a type: expected a slash at its end; to ignore case, begin with /(?i)`,
    );
  let pattern: ReturnType<typeof compilePattern>;
  try {
    pattern = compilePattern(source.slice(1, -1));
  } catch (cause) {
    throw new FunctionError(phrase`${shown} is not a valid regular expression: ${messageOf(cause)}`, {
      cause,
    });
  }
  return (data, subject) => {
    const text = typeof data === 'string' ? data : scalarText(data);
    if (text !== undefined && pattern.matcher(text).matches()) return undefined;
    return `${subject} must match ${isLiteral ? shown : 'the regular expression of its type'}`;
  };
}

function numberText(data: Value): string | undefined {
  const number = data instanceof Float64 ? data.value : data;
  return typeof number === 'number' && !Object.is(number, -0) ? String(number) : undefined;
}

function listOf(check: DataCheck): DataCheck {
  return (data, subject, onNearMiss) => {
    if (!isList(data)) return `${subject} must be a list`;
    const index = data.findIndex((item) => check(item, subject, onNearMiss) !== undefined);
    return index === -1 ? undefined : check(data[index], `item ${index + 1} of ${subject}`);
  };
}

function mapWith(sources: readonly string[], isLiteral: boolean): DataCheck {
  const declared = new Set(sources.flatMap((source) => source.replace(/\??=.*/s, '').split('.')));
  const fields = sources.map((source) => parseField(source, declared, isLiteral));
  return (data, subject, onNearMiss) =>
    isMap(data)
      ? fields.map((check) => check(data, subject, onNearMiss)).find((error) => error !== undefined)
      : `${subject} must be a map`;
}

/** A field of a type, as the keys of a directory have it. */
interface TypeField {
  readonly path: string;
  readonly isOptional: boolean;
  /** How many lists are around its texts: 1 for `[ip]`. */
  readonly listDepth: number;
  readonly checkText: DataCheck;
}

/** Returns the fields of a valid type; none unless it is that of a map. */
export function fieldsOfType(source: string, isLiteral: boolean): readonly TypeField[] {
  if (!isCompoundType(source) || LIST_TYPE.test(source)) return [];
  return (source.trim().match(FIELD) ?? []).map((field) => {
    const [, path = '', optional, type = ''] = FIELD_PARTS.exec(field) ?? [];
    const listDepth = type.search(/[^[]/);
    const checkText = parseDataType(type.slice(listDepth, type.length - listDepth), isLiteral);
    return { path, isOptional: optional === '?', listDepth, checkText };
  });
}

/** `declared` has each name in the paths of the map's fields. */
function parseField(source: string, declared: ReadonlySet<string>, isLiteral: boolean): DataCheck {
  const [, path, optional, type] = FIELD_PARTS.exec(source) ?? [];
  if (path === undefined || type === undefined)
    throw new FunctionError(
      phrase`${JSON.stringify(source)} is not a field: expected FIELD=TYPE or FIELD?=TYPE`,
    );
  const check = parseDataType(type, isLiteral);
  const segments = path.split('.');
  const subject = `its field ${path}`;
  // The values of a list mostly have the same fields, so each name is compared once.
  const isNear = new Map<string, boolean>();
  const reportNearMisses = (holder: ValueMap, segment: string, onNearMiss: OnNearMiss): void => {
    for (const name in holder) {
      if (declared.has(name)) continue;
      const pair = `${segment} ${name}`;
      if (!isNear.has(pair)) isNear.set(pair, closestMatch(name, [segment]) !== undefined);
      if (isNear.get(pair)) onNearMiss(name, path);
    }
  };
  return (map, _, onNearMiss) => {
    let value = map;
    for (const segment of segments) {
      // Even an optional field can't be read from something that isn't a map.
      if (value !== undefined && !isMap(value)) return check(undefined, subject);
      if (onNearMiss && optional === '?' && value !== undefined && value[segment] === undefined)
        reportNearMisses(value, segment, onNearMiss);
      value = value?.[segment];
    }
    return isAbsent(value) && optional === '?' ? undefined : check(value, subject);
  };
}

function stringFormat(name: string): StringFormat {
  const [, min, max] = /^(-?\d{1,15})\.\.(-?\d{1,15})$/.exec(name) ?? [];
  const type = Number(min) <= Number(max) ? range(Number(min), Number(max)) : TYPES.get(name);
  if (type !== undefined) return type;
  const typeNames = [...TYPES.keys()].join(', ');
  throw new FunctionError(
    phrase`unknown type ${JSON.stringify(name)}: expected ${plain(typeNames)}, MIN..MAX, /REGEX/ or [TYPE]`,
  );
}

function range(min: number, max: number): StringFormat {
  return {
    expected: `a whole number from ${min} to ${max}`,
    accepts: (text) => /^(0|-?[1-9]\d{0,14})$/.test(text) && Number(text) >= min && Number(text) <= max,
  };
}

/** Leading zeros are rejected, because some programs read such a number as octal. */
function isNumber(text: string): boolean {
  return /^-?(0|[1-9]\d{0,14})(\.\d{1,15})?$/.test(text);
}

/** Has the units that nginx and HAProxy have in common. */
function isSize(text: string): boolean {
  return /^(0|[1-9]\d{0,14})[kmg]?$/i.test(text);
}

/** Requires a unit, because a bare number means seconds to nginx and milliseconds to HAProxy. */
function isDuration(text: string): boolean {
  return text === '0' || /^(0|[1-9]\d{0,14})(ms|[smhd])$/.test(text);
}

function isCidr(text: string): boolean {
  const [, address = '', bits = '0'] = /^([^/]+)(?:\/(0|[1-9]\d{0,2}))?$/.exec(text) ?? [];
  return isIPv4(address) ? Number(bits) <= 32 : isBareIPv6(address) && Number(bits) <= 128;
}

function withPort(isValidHost: (text: string) => boolean): (text: string) => boolean {
  return (text) => {
    const colon = text.lastIndexOf(':');
    return colon > 0 && PORT.accepts(text.slice(colon + 1)) && isValidHost(text.slice(0, colon));
  };
}

/** A hosts file and nginx's `allow` need IPv6 without brackets. */
function isIp(text: string): boolean {
  return isIpBeforePort(text) || isBareIPv6(text);
}

/** IPv6 is in brackets, as in a URL, because a port would otherwise be read as a part of the address. */
function isIpBeforePort(text: string): boolean {
  return text.startsWith('[') && text.endsWith(']') ? isBareIPv6(text.slice(1, -1)) : isIPv4(text);
}

function isBareIPv6(text: string): boolean {
  // Node accepts more than nginx: a zone, and an eighth colon, as in 1:2:3:4:5:6:7::.
  return /^[\da-f:.]{2,45}$/i.test(text) && text.split(':').length <= 8 && isIPv6(text);
}

const MAX_HOST_NAME = 253;
/** A DNS label. Underscores are allowed, because container names may have them. */
const LABEL = /^\w([\w-]{0,61}\w)?$/;

function isHost(text: string): boolean {
  if (isIpBeforePort(text)) return true;
  // Resolvers read a name that ends with a number as an IPv4 address, and nginx reads `unix:80` as a socket.
  if (text.length > MAX_HOST_NAME || /(^|\.)(\d+|0x[\da-f]*)$|^unix$/i.test(text)) return false;
  return text.split('.').every((label) => LABEL.test(label));
}

/** Allows only characters that have no special meaning in configuration files, unlike `;`, `#`, `$` and `%`. */
function isUrl(text: string): boolean {
  const authority = /^[a-z][a-z\d+.-]*:\/\/([^/]+)(?:\/[\w./~-]*)?$/.exec(text)?.[1];
  return authority !== undefined && (isHost(authority) || withPort(isHost)(authority));
}

/**
 * Returns undefined if the text isn't JSON. Uses the same parser as the function `json`, so that `json` can't fail for
 * an accepted value.
 */
function tryParseJson(text: string): Value {
  try {
    // The render's limits aren't enforced here, because their errors must not count as invalid JSON. The caller checks
    // them.
    return unmarshalJson(text, { language: 'go', tick: () => undefined });
  } catch (error) {
    if (error instanceof FunctionError) return undefined;
    throw error;
  }
}
