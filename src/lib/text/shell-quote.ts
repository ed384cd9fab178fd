/** Returns shell text that stands for `text` as one word, outside of any quotes. Quotes it only if it has to. */
export function shellQuote(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Quotes the first operand of a command, after its options. Adds `--` if it could be mistaken for an option. */
export function shellOperand(text: string): string {
  return `${text.startsWith('-') ? '-- ' : ''}${shellQuote(text)}`;
}
