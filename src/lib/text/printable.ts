const REPLACEMENT = '\ufffd';

/**
 * Replaces control characters, because keys, values and the output of commands could otherwise control a terminal. Line
 * feeds and tabs stay. All of our own messages pass through this function where they are written.
 */
export function printable(text: string, replace: (character: string) => string = () => REPLACEMENT): string {
  // The pattern below takes a millisecond to create, and most short runs print only ASCII.
  if (!/[^\t\n -~]/.test(text)) return text;
  // C0 except for line feed and tab, DEL, C1, the controls of text direction, and Unicode's line separators.
  return text.replace(/[^\P{Cc}\n\t]|[\p{Bidi_Control}\u2028\u2029]/gu, replace);
}

/** For one line of a table or a status, to which a key must not add lines or columns. A tab becomes spaces. */
export function printableLine(text: string): string {
  return printable(text).replaceAll('\t', '  ').replaceAll('\n', REPLACEMENT);
}

/** Makes each line printable, and ends it with a line break. */
export function printableLines(lines: readonly string[]): string {
  return lines.map((line) => `${printableLine(line)}\n`).join('');
}

/** For JSON text: escapes the control characters, so that a program still reads the same values. */
export function printableJson(json: string): string {
  return printable(json, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Copies JSON-like data with all of its strings filtered, for output to which colors are added afterwards. */
export function printableData<T>(data: T): T {
  return JSON.parse(JSON.stringify(data), (_name, value) =>
    typeof value === 'string' ? printable(value) : value,
  );
}
