import { createHmac, hash } from 'node:crypto';
import { bytesOf, byteText, goQuote, parseBool, parseLongInteger } from '../../lib/text/index.ts';
import { marshalJson, unmarshalJson } from '../encoding/json.ts';
import { marshalToml } from '../encoding/toml.ts';
import { marshalYaml, unmarshalYaml } from '../encoding/yaml.ts';
import { define, type FunctionContext, FunctionError, goErrorPrefix, hint } from '../function.ts';
import { phrase, plain } from '../phrase.ts';
import { parseSwitch, SWITCH_WORDS } from '../switches.ts';
import { Float64, newMap } from '../values.ts';
import { parseInt64 } from './numbers.ts';

/**
 * Functions that parse, serialize, encode and hash: JSON, YAML, TOML, base64, numbers and booleans.
 * @section Data formats
 */
export const encodingFunctions = [
  /**
   * `json TEXT`: Parses a JSON object. For other JSON, see [its aliases](#aliases).
   * @example json "{\"a\":1}"
   */
  define('json', ['string'], 'any', (context, text) => unmarshalJson(text, context, 'object') ?? newMap([])),
  /**
   * `jsonArray TEXT`: Like `json`, but for an array.
   * @section Aliases
   * @example jsonArray "[1,2]"
   */
  define('jsonArray', ['string'], 'list', (context, text) => unmarshalJson(text, context, 'array') ?? []),
  /**
   * `fromJson TEXT`: Like `json`, but for any JSON value.
   * @section Aliases
   * @example fromJson "12"
   */
  define('fromJson', ['string'], 'any', (context, text) => unmarshalJson(text, context)),
  /**
   * `toJson VALUE`: Writes JSON, and escapes `<`, `>` and `&`.
   * @example toJson (ls "/services")
   */
  define('toJson', ['any'], 'string', (context, value) => marshalJson(context, value)),
  /** @alias toJson */
  define('toJSON', ['any'], 'string', (context, value) => marshalJson(context, value)),
  /**
   * `toYAML VALUE`: Writes YAML, and quotes ambiguous text.
   * @example toYAML (dict "debug" "off")
   */
  define('toYAML', ['any'], 'string', (context, value) => marshalYaml(context, value)),
  /** @alias toYAML */
  define('toYaml', ['any'], 'string', (context, value) => marshalYaml(context, value)),
  /**
   * `toTOML MAP`: Writes TOML. In Go, numbers from JSON become floats.
   * @example toTOML (dict "port" 80)
   */
  define('toTOML', ['any'], 'string', (context, value) => marshalToml(context, value)),
  /**
   * `toPrettyJson VALUE`: Writes indented JSON.
   * @example toPrettyJson (list 1)
   */
  define('toPrettyJson', ['any'], 'string', (context, value) => marshalJson(context, value, '  ')),
  /**
   * `base64Encode TEXT`: Encodes standard Base64.
   * @section Hashes and encodings
   * @example base64Encode "shop"
   */
  define('base64Encode', ['string'], 'string', encodeBase64),
  /** @alias base64Encode */
  define('b64enc', ['string'], 'string', encodeBase64),
  /**
   * `base64Decode TEXT`: Decodes standard Base64 with padding. Invalid input is an error, where Sprig returns the
   * message as text.
   * @section Hashes and encodings
   * @example base64Decode "c2hvcA=="
   */
  define('base64Decode', ['string'], 'string', decodeBase64),
  /** @alias base64Decode */
  define('b64dec', ['string'], 'string', decodeBase64),
  /**
   * `parseBool TEXT`: Parses `1`, `t`, `T`, `true`, `True`, `TRUE` and their opposites. In Handlebars, also `on`,
   * `off`, `yes` and `no`, in any case.
   * @section Logic
   * @example parseBool "0"
   */
  define('parseBool', ['string'], 'boolean', (context, text) => {
    const value = parseBool(text) ?? (context.language === 'go' ? undefined : parseSwitch(text));
    if (value !== undefined) return value;
    throw new FunctionError(
      context.language === 'go'
        ? phrase`strconv.ParseBool: parsing ${goQuote(text)}: invalid syntax`
        : plain(`the value must be ${SWITCH_WORDS}`),
    );
  }),
  /**
   * `parseInt TEXT`: Like `int`, but empty text is 0.
   * @section Aliases
   * @example parseInt ""
   */
  define('parseInt', ['string'], 'number', (context, text) => {
    if (text === '') return 0;
    const prefix = phrase`${plain(goErrorPrefix(context, 'parseInt'))}strconv.ParseInt: parsing ${goQuote(text)}: `;
    if (!/^[+-]?[0-9]+$/.test(text)) throw new FunctionError(phrase`${prefix}invalid syntax`);
    const number = parseInt64(text);
    if (number === undefined || (typeof number === 'bigint' && context.language !== 'go')) {
      throw new FunctionError(phrase`${prefix}value out of range`);
    }
    return number;
  }),
  /**
   * `parseFloat TEXT`: Parses a number; empty text is 0.
   * @section Numbers
   * @example parseFloat "2.50"
   */
  define('parseFloat', ['string'], 'number', (context, text) => {
    if (text === '') return new Float64(0);
    const prefix = phrase`${plain(goErrorPrefix(context, 'parseFloat'))}strconv.ParseFloat: parsing ${goQuote(text)}: `;
    if (/^nan$/i.test(text)) return new Float64(Number.NaN);
    if (/^[+-]?inf(inity)?$/i.test(text))
      return new Float64(text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY);
    if (!/^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?$/.test(text)) {
      throw new FunctionError(phrase`${prefix}invalid syntax`);
    }
    const number = Number(text);
    if (!Number.isFinite(number)) throw new FunctionError(phrase`${prefix}value out of range`);
    return (context.language === 'go' ? undefined : parseLongInteger(text)) ?? new Float64(number);
  }),
  /**
   * `parseJSON TEXT`: Like `json`, but for any JSON value, or empty text.
   * @section Aliases
   * @example parseJSON ""
   */
  define('parseJSON', ['string'], 'any', (context, text) =>
    text === '' ? newMap([]) : unmarshalJson(text, context),
  ),
  /**
   * `parseYAML TEXT`: Parses any YAML value.
   * @example parseYAML "[a,b]"
   */
  define('parseYAML', ['string'], 'any', (context, text) =>
    text === '' ? newMap([]) : unmarshalYaml(context, text),
  ),
  /**
   * `sha256sum TEXT`: SHA-256, in hexadecimal.
   * @section Hashes and encodings
   * @example slice (sha256sum "shop") 0 8
   */
  define('sha256sum', ['string'], 'string', (_, text) => hash('sha256', bytesOf(text))),
  /** @alias sha256sum */
  define('sha256Hex', ['string'], 'string', (_, text) => hash('sha256', bytesOf(text))),
  /**
   * `md5sum TEXT`: MD5, in hexadecimal.
   * @section Hashes and encodings
   * @example md5sum "shop"
   */
  define('md5sum', ['string'], 'string', (_, text) => hash('md5', bytesOf(text))),
  /**
   * `hmacSHA256Hex MESSAGE KEY`: HMAC, in hexadecimal.
   * @section Hashes and encodings
   * @example slice (hmacSHA256Hex "message" "secret") 0 8
   */
  define('hmacSHA256Hex', ['string', 'string'], 'string', (_, message, key) =>
    createHmac('sha256', bytesOf(key)).update(bytesOf(message)).digest('hex'),
  ),
];

function encodeBase64(context: FunctionContext, text: string): string {
  context.reserve(text.length * 2);
  return bytesOf(text).toString('base64');
}

function decodeBase64(context: FunctionContext, text: string): string {
  const offset = base64ErrorOffset(text);
  if (offset === undefined) return byteText(Buffer.from(text, 'base64'));
  throw new FunctionError(
    phrase`illegal base64 data at input byte ${offset}${plain(hint(context, 'standard base64 with its padding was expected'))}`,
  );
}

/**
 * Returns the offset of the first invalid byte in standard base64 with padding, as Go reports it; undefined if there is
 * none.
 */
function base64ErrorOffset(text: string): number | undefined {
  // The text is ASCII up to any error, so its offsets are those of its bytes.
  const offset = text.search(/[^A-Za-z0-9+/\r\n]|$/);
  /** Number of characters in the last group of four. */
  const groupLength = text.slice(0, offset).replace(/[\r\n]+/g, '').length % 4;
  if (offset === text.length) return groupLength === 0 ? undefined : offset - groupLength;
  if (text[offset] !== '=' || groupLength < 2) return offset;
  const skipLineBreaks = (from: number): number => from + text.slice(from).search(/[^\r\n]|$/);
  let next = skipLineBreaks(offset + 1);
  if (groupLength === 2) {
    if (next === text.length) return next;
    if (text[next] !== '=') return next - 1;
    next = skipLineBreaks(next + 1);
  }
  return next < text.length ? next : undefined;
}
