/** A shorter value can't be distinguished from the rest of a message. */
const MIN_VALUE_LENGTH = 4;
/** From this length on, a value is found inside of a word too, and each word of a value is hidden by itself. */
const LONG_LENGTH = 8;

/**
 * Replaces the values of variables in the output of a check by their names, as in `${PASSWORD}`. Any variable may be
 * a secret, except if its value is part of `known`, the command and its paths.
 */
export function hideSecrets(
  output: string,
  secrets: Readonly<Record<string, string>>,
  known: string,
): string {
  const names = new Map<string, string>();
  for (const [name, value] of Object.entries(secrets)) {
    // Options and paths in a list of arguments are left readable: an error has to name its file.
    const words = value.split(/\s+/).filter((word) => word.length >= LONG_LENGTH && !/^[-/]/.test(word));
    for (const text of [value, ...words])
      if (text.length >= MIN_VALUE_LENGTH && output.includes(text) && !known.includes(text))
        names.set(text, name);
  }
  if (names.size === 0) return output;
  const patterns = [...names.keys()]
    .sort((a, b) => b.length - a.length)
    .map((text) => {
      const literal = RegExp.escape(text);
      return text.length >= LONG_LENGTH ? literal : `(?<![A-Za-z0-9])${literal}(?![A-Za-z0-9])`;
    });
  return output.replace(new RegExp(patterns.join('|'), 'g'), (text) => `\${${names.get(text)}}`);
}
