import { isIPv4, isIPv6 } from 'node:net';
import { unmarshalJson } from './encoding/json.js';
import { FunctionError } from './function.js';
import { Float64, isAbsent, isList, isMap, type Value } from './values.js';

/** Returns why a value is invalid, such as `its value must be …`; undefined if it is valid. Never quotes the value. */
export type ValueCheck = (value: string) => string | undefined;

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
  ['ip:port', { expected: 'IP:PORT, such as 10.0.0.1:80', accepts: withPort(isIp) }],
  ['host:port', { expected: 'HOST:PORT, such as db.internal:80', accepts: withPort(isHost) }],
  ['ip', { expected: 'an IP address, such as 10.0.0.1 or [fd00::1]', accepts: isIp }],
  ['host', { expected: 'a host name or an IP address, such as db.internal or [fd00::1]', accepts: isHost }],
  ['port', PORT],
  ['url', { expected: 'a URL without user, query or escapes, such as http://10.0.0.1:80/a', accepts: isUrl }],
  ['name', NAME],
  ['number', { expected: 'a decimal number without leading zeros', accepts: isNumber }],
  ['json', { expected: 'a JSON object', accepts: (text) => isMap(tryParseJson(text)) }],
  ['jsonArray', { expected: 'a JSON array', accepts: (text) => isList(tryParseJson(text)) }],
]);

/**
 * Parses the TYPE argument of `validGets` and `validGetv`: a type such as `ip:port` or `1..256`, or the fields of a
 * JSON object, such as `host=ip meta.zone=name weight?=1..256`. Throws a FunctionError if it is neither.
 */
export function parseValueType(source: string): ValueCheck {
  if (!source.includes('=')) {
    const { accepts, expected } = stringFormat(source);
    const error = `its value must be ${expected}`;
    return (value) => (accepts(value) ? undefined : error);
  }
  const fields = source.trim().split(/\s+/).map(parseField);
  return (value) => {
    const object = tryParseJson(value);
    if (!isMap(object)) return 'its value must be a JSON object';
    return fields.find(({ accepts }) => !accepts(object))?.error;
  };
}

function parseField(source: string): {
  readonly error: string;
  readonly accepts: (object: Value) => boolean;
} {
  const [, path, optional, typeName] = /^([^=?]+)(\??)=(.+)$/.exec(source) ?? [];
  if (path === undefined || typeName === undefined)
    throw new FunctionError(`${JSON.stringify(source)} is not a field: expected FIELD=TYPE or FIELD?=TYPE`);
  const { accepts, expected } = stringFormat(typeName);
  const segments = path.split('.');
  // A JSON number is valid only for numeric types, because the string functions would reject it.
  const acceptsNumbers = /^(port|number)$|\.\./.test(typeName);
  return {
    error: `its field ${path} must be ${expected}`,
    accepts(object) {
      let value = object;
      for (const segment of segments) {
        if (value !== undefined && !isMap(value)) return false;
        value = value?.[segment];
      }
      if (isAbsent(value)) return optional === '?';
      if (value instanceof Float64)
        return acceptsNumbers && !Object.is(value.value, -0) && accepts(String(value.value));
      return typeof value === 'string' && accepts(value);
    },
  };
}

function stringFormat(name: string): StringFormat {
  const [, min, max] = /^(-?\d{1,15})\.\.(-?\d{1,15})$/.exec(name) ?? [];
  const type = Number(min) <= Number(max) ? range(Number(min), Number(max)) : TYPES.get(name);
  if (type !== undefined) return type;
  const typeNames = [...TYPES.keys()].join(', ');
  throw new FunctionError(`unknown type ${JSON.stringify(name)}: expected ${typeNames} or MIN..MAX`);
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

function withPort(isValidHost: (text: string) => boolean): (text: string) => boolean {
  return (text) => {
    const colon = text.lastIndexOf(':');
    return colon > 0 && PORT.accepts(text.slice(colon + 1)) && isValidHost(text.slice(0, colon));
  };
}

/** IPv6 is in brackets, as in a URL, so that a template can append a port to any address. */
function isIp(text: string): boolean {
  if (!text.startsWith('[')) return isIPv4(text);
  // Node accepts more than nginx: a zone, and an eighth colon, as in 1:2:3:4:5:6:7::.
  return /^\[[\da-f:.]{2,45}\]$/i.test(text) && text.split(':').length <= 8 && isIPv6(text.slice(1, -1));
}

const MAX_HOST_NAME = 253;
/** A DNS label. Underscores are allowed, because container names may have them. */
const LABEL = /^\w([\w-]{0,61}\w)?$/;

function isHost(text: string): boolean {
  if (isIp(text)) return true;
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
