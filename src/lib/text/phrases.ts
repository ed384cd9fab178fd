/** Joins the lines of a message with semicolons. */
export function oneLine(text: string): string {
  return text.replace(/\s*\n\s*/g, '; ');
}

/** Formats a count with a regular English noun, such as `1 file` or `3 files`. */
export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
