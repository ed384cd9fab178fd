/** White space, and characters without a width, such as a byte order mark. */
const INVISIBLE = /[\s\p{Cf}]/u;
/** Bounds the work for each end of a value. */
const MAX_TRIMMED = 100;

/**
 * For a value that was rejected only because of invisible characters around it: says so, and how to avoid them. The text
 * follows a subject such as "the value", and never quotes it.
 */
export function describeWhiteSpace(value: string, isValid: (trimmed: string) => boolean): string | undefined {
  let [start, end] = [0, value.length];
  while (start < MAX_TRIMMED && INVISIBLE.test(value.charAt(start))) start++;
  while (value.length - end < MAX_TRIMMED && INVISIBLE.test(value.charAt(end - 1))) end--;
  if (end - start === value.length || !isValid(value.slice(start, end))) return undefined;
  if (start === 0 && value.slice(end) === '\n')
    return 'ends with a line break (store it with printf %s instead of echo, or as an argument)';
  const what =
    start === 0 && value.includes('\r', end)
      ? 'a Windows line break'
      : 'white space or an invisible character';
  return `${start > 0 ? 'begins' : 'ends'} with ${what} (store it without that)`;
}
