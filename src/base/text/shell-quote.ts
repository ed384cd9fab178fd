/** Returns shell text that stands for `text` as one word, outside of any quotes. Quotes it only if it has to. */
export function shellQuote(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
