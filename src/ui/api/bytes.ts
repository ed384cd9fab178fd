import { attempt, type ByteString } from '../../lib/index.ts';

/** The gateway's JSON encodes bytes in base64. As in the daemon, a ByteString has one character for each byte. */
export const fromBase64 = (text = ''): ByteString => atob(text);
export const toBase64 = (bytes: ByteString): string => btoa(bytes);

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

function toUint8Array(bytes: ByteString): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(bytes, (char) => char.charCodeAt(0));
}

/** Encodes text as UTF-8. */
export function encodeUtf8(text: string): ByteString {
  return Array.from(new TextEncoder().encode(text), (code) => String.fromCharCode(code)).join('');
}

/** Decodes UTF-8; undefined if the bytes aren't valid. */
export function decodeUtf8(bytes: ByteString): string | undefined {
  return attempt(() => utf8.decode(toUint8Array(bytes)));
}

/** Returns a test of whether bytes contain a text, ignoring case and the form of accented letters. */
export function textMatcher(text: string): (bytes: ByteString) => boolean {
  // Upper case comes last, because the lower case of Σ depends on its place in the word.
  const fold = (one: string) => one.toLowerCase().toUpperCase().normalize();
  const query = fold(text);
  // Decoding is slow, and most keys are ASCII.
  return (bytes) =>
    (/[\x80-\xff]/.test(bytes)
      ? fold(new TextDecoder().decode(toUint8Array(bytes)))
      : bytes.toUpperCase()
    ).includes(query);
}

/** Characters that are invisible, or that change the order of the text around them. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
/** Like {@link HIDDEN}, except for line feeds and tabs. */
const HIDDEN_IN_LINES = /[^\P{Cc}\n\t]|[\p{Cf}\p{Zl}\p{Zp}]/gu;

function escapeCharacter(char: string): string {
  const code = char.codePointAt(0) ?? 0;
  return code < 0x100 ? `\\x${code.toString(16).padStart(2, '0')}` : `\\u{${code.toString(16)}}`;
}

/** Escapes the hidden characters in a command's output. */
export function displayOutput(text: string): string {
  return text.replace(HIDDEN_IN_LINES, escapeCharacter);
}

/**
 * Decodes bytes for display. Escapes hidden characters and, if the bytes aren't UTF-8, everything but printable ASCII.
 */
function displayText(bytes: ByteString, hidden: RegExp): string {
  const text = decodeUtf8(bytes);
  if (text !== undefined) return text.replace(hidden, escapeCharacter);
  return bytes.replace(/[^ -~]/g, (char) =>
    char === '\n' && hidden === HIDDEN_IN_LINES ? char : escapeCharacter(char),
  );
}

/** Formats the first `maxBytes` of a key or value as a single line. */
export function displayLine(bytes: ByteString, maxBytes = 200): string {
  return displayText(truncateBytes(bytes, maxBytes), HIDDEN) + (bytes.length > maxBytes ? '…' : '');
}

/** Truncates without splitting a UTF-8 sequence. This precedes decoding, because a value may have megabytes. */
function truncateBytes(bytes: ByteString, maxBytes: number): ByteString {
  return bytes.length > maxBytes ? bytes.slice(0, maxBytes).replace(/[\xc0-\xff][\x80-\xbf]*$/, '') : bytes;
}

/** Formats the first `maxBytes` of a value, keeping its line breaks. */
export function displayMultiline(bytes: ByteString, maxBytes: number): string {
  return displayText(truncateBytes(bytes, maxBytes), HIDDEN_IN_LINES);
}

/** Percent-encodes bytes for the fragment of the page's URL. */
export function percentEncode(bytes: ByteString): string {
  return bytes.replace(
    /[^\w.~/:@,=-]/g,
    (char) => `%${char.charCodeAt(0).toString(16).padStart(2, '0').toUpperCase()}`,
  );
}

export function percentDecode(text: string): ByteString {
  return text.replace(/%([0-9a-f]{2})/gi, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
}
