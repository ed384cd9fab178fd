import { goQuote } from '../../lib/text/index.ts';
import type { HttpRequest } from '../http/router.ts';
import { KeyRequestError } from './errors.ts';

/** The fields of a request. If one is given several times, the first one counts. */
export type Form = ReadonlyMap<string, Buffer>;

/** More fields than any client sends; without a limit, a body could contain a million. */
const MAX_FIELDS = 1_000;

const AMPERSAND = 0x26;
const EQUALS = 0x3d;
const PERCENT = 0x25;
const PLUS = 0x2b;
const SEMICOLON = 0x3b;

/**
 * The fields in the query and in the body. As in Go, the body counts only for PUT and POST and only if its type is
 * application/x-www-form-urlencoded; its fields have precedence.
 */
export async function readForm({ verb, query, headers, body }: HttpRequest): Promise<Form> {
  const form = new Map<string, Buffer>();
  if (verb === 'PUT' || verb === 'POST') {
    const type = mediaType(headers['content-type'] ?? 'application/octet-stream');
    if (type === 'application/x-www-form-urlencoded') addFields(form, await body());
  }
  if (query !== '') addFields(form, Buffer.from(query, 'latin1'));
  return form;
}

function addFields(form: Map<string, Buffer>, bytes: Buffer): void {
  let fields = 0;
  for (let at = 0; at < bytes.length;) {
    if (++fields > MAX_FIELDS) throw new KeyRequestError(210, `there are more than ${MAX_FIELDS} fields`);
    const found = bytes.indexOf(AMPERSAND, at);
    const end = found === -1 ? bytes.length : found;
    const field = bytes.subarray(at, end);
    at = end + 1;
    if (field.length === 0) continue;
    if (field.includes(SEMICOLON)) throw new KeyRequestError(210, 'invalid semicolon separator in query');
    const equals = field.indexOf(EQUALS);
    const name = decode(equals === -1 ? field : field.subarray(0, equals)).toString('latin1');
    const value = decode(equals === -1 ? Buffer.alloc(0) : field.subarray(equals + 1));
    if (!form.has(name)) form.set(name, value);
  }
}

/** Returns a part of `bytes` if nothing is escaped. */
function decode(bytes: Buffer): Buffer {
  if (!bytes.includes(PERCENT) && !bytes.includes(PLUS)) return bytes;
  const decoded = Buffer.allocUnsafe(bytes.length);
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    let byte = bytes[at] as number;
    if (byte === PLUS) {
      byte = 0x20;
    } else if (byte === PERCENT) {
      byte = hexDigit(bytes[at + 1]) * 16 + hexDigit(bytes[at + 2]);
      if (Number.isNaN(byte)) {
        const found = bytes.subarray(at, at + 3).toString('utf8');
        throw new KeyRequestError(210, `invalid URL escape ${goQuote(found)}`);
      }
      at += 2;
    }
    decoded[length++] = byte;
  }
  return decoded.subarray(0, length);
}

/** Returns NaN if the byte isn't a hexadecimal digit. */
function hexDigit(byte: number | undefined): number {
  if (byte === undefined) return Number.NaN;
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const lower = byte | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : Number.NaN;
}

const TOKEN = "[!#$%&'*+\\-.^_`|~0-9A-Za-z]+";
const MEDIA_TYPE = new RegExp(`^\\s*(${TOKEN})(/(${TOKEN})?)?\\s*(.*)$`, 's');
const PARAMETERS = new RegExp(`^(\\s*;\\s*${TOKEN}\\s*=\\s*(${TOKEN}|"([^"\\\\]|\\\\.)*"))*\\s*(;\\s*)?$`);

/**
 * Returns the type in a Content-Type header, in lower case. Invalid headers are rejected with the messages of Go's mime
 * package.
 */
function mediaType(header: string): string {
  const semicolon = header.indexOf(';');
  const type = semicolon === -1 ? header : header.slice(0, semicolon);
  const [, main, slash, sub, rest] = MEDIA_TYPE.exec(type) ?? [];
  if (main === undefined) throw new KeyRequestError(210, 'mime: no media type');
  if (slash !== undefined && sub === undefined)
    throw new KeyRequestError(210, 'mime: expected token after slash');
  if (rest !== '') {
    const problem =
      slash === undefined ? 'expected slash after first token' : 'unexpected content after media subtype';
    throw new KeyRequestError(210, `mime: ${problem}`);
  }
  if (semicolon !== -1 && !PARAMETERS.test(header.slice(semicolon)))
    throw new KeyRequestError(210, 'mime: invalid media parameter');
  return type.trim().toLowerCase();
}
