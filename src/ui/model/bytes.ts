import type { ByteString } from '../../lib/index.js';

/** The gateway's JSON has bytes in base64. Here, as in the daemon, a byte string has one character for each byte. */
export const fromBase64 = (text = ''): ByteString => atob(text);
export const toBase64 = (bytes: ByteString): string => btoa(bytes);

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

function codes(bytes: ByteString): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(bytes, (char) => char.charCodeAt(0));
}

/** Encodes text as UTF-8. */
export function encoded(text: string): ByteString {
  return Array.from(new TextEncoder().encode(text), (code) => String.fromCharCode(code)).join('');
}

/** Decodes UTF-8; undefined if the bytes aren't valid. */
export function decoded(bytes: ByteString): string | undefined {
  try {
    return utf8.decode(codes(bytes));
  } catch {
    return undefined;
  }
}

/** Characters that are invisible, or that change the order of the text around them. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
const HIDDEN_IN_LINES = /[^\P{Cc}\n\t]|[\p{Cf}\p{Zl}\p{Zp}]/gu;

function escaped(char: string): string {
  const code = char.codePointAt(0) ?? 0;
  return code < 0x100 ? `\\x${code.toString(16).padStart(2, '0')}` : `\\u{${code.toString(16)}}`;
}

/** The output of a command for display. */
export function shownOutput(text: string): string {
  return text.replace(HIDDEN_IN_LINES, escaped);
}

/** Text for display, without what would make it look different from what it is. */
function shownText(bytes: ByteString, hidden: RegExp): string {
  const text = decoded(bytes);
  if (text !== undefined) return text.replace(hidden, escaped);
  return bytes.replace(/[^ -~]/g, (char) =>
    char === '\n' && hidden === HIDDEN_IN_LINES ? char : escaped(char),
  );
}

/** A key or short value in one line of at most `max` characters. */
export function inLine(bytes: ByteString, max = 200): string {
  return shownText(start(bytes, max), HIDDEN) + (bytes.length > max ? '…' : '');
}

/** Cuts before decoding, since there may be megabytes. Leaves out a character that would be cut in half. */
function start(bytes: ByteString, max: number): ByteString {
  return bytes.length > max ? bytes.slice(0, max).replace(/[\xc0-\xff][\x80-\xbf]*$/, '') : bytes;
}

/** The first `max` bytes of a value, with their lines. */
export function inLines(bytes: ByteString, max: number): string {
  return shownText(start(bytes, max), HIDDEN_IN_LINES);
}

/** Whether a field for text gives back the same bytes. It changes the ends of lines, and hidden characters get lost. */
export function isEditable(bytes: ByteString): boolean {
  const text = decoded(bytes);
  return text !== undefined && !/[^\P{Cc}\n\t]/u.test(text);
}

/** Percent-encodes bytes for the address of the page. */
export function toAddress(bytes: ByteString): string {
  return bytes.replace(
    /[^\w.~/:@,=-]/g,
    (char) => `%${char.charCodeAt(0).toString(16).padStart(2, '0').toUpperCase()}`,
  );
}

export function fromAddress(text: string): ByteString {
  return text.replace(/%([0-9a-f]{2})/gi, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
}
