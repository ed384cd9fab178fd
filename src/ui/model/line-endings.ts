// A textarea turns every line ending into LF, so the editor has to remember which one the value has.

export type LineEnding = '\n' | '\r\n';

/** Returns the ending that all lines of a text have; 'mixed' if they differ, or if there is a CR without an LF. */
export function lineEndingOf(text: string): LineEnding | 'mixed' | undefined {
  const [first, ...others] = new Set(text.match(/\r\n?|\n/g));
  return others.length > 0 || first === '\r' ? 'mixed' : (first as LineEnding | undefined);
}

export function withLineEnding(text: string, ending: LineEnding): string {
  return text.replace(/\r\n?|\n/g, ending);
}
