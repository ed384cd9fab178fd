import { invalidUtf8Position, type TextPosition } from './position.ts';

/** A text that isn't UTF-8. The message has the text's name, the position of the first invalid byte, and the reason. */
export class NotUtf8Error extends Error {
  static readonly reason = 'not UTF-8 text: save the file in that encoding';
  readonly position: TextPosition;

  constructor(name: string, position: TextPosition) {
    super(`${name}:${position.line}:${position.column}: ${NotUtf8Error.reason}`);
    this.position = position;
  }
}

/**
 * Decodes a file that a person has saved, or a program's output, without its byte order mark.
 * @throws {@link NotUtf8Error}, whose message begins with `name`.
 */
export function decodeText(bytes: Buffer, name: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    throw new NotUtf8Error(name, invalidUtf8Position(bytes));
  }
}

/** Removes the byte order mark from a text that isn't decoded with {@link decodeText}, because it may hold any bytes. */
export function withoutByteOrderMark(text: string): string {
  return text.startsWith('\ufeff') ? text.replace(/^\ufeff+/, '') : text;
}
