/**
 * Dates, times, durations, and the process IDs of nginx (`2026/12/17 07:23:51 [emerg] 4206#4206: `), HAProxy
 * (`[ALERT]    (4206) : `) and syslog (`named[4206]: `). Other numbers in brackets tell one failure from another.
 */
const VOLATILE =
  /\d{4}[-/]\d\d[-/]\d\d|\d\d?:\d\d:\d\d(?:[.,]\d+)?|\d+(?:\.\d+)? m?s\b|\d+#\d+|\((?<=\[[A-Z]+\] +\()\d+\)(?= : )|(?<=[\w.-])\[\d+\](?=: )/g;

/** What stands for a redacted text: a random ID, and a command that ends with a path, which may be quoted for a shell. */
export const REDACTION_REFERENCE = /\[redacted ([\da-f]{8})(?:'[^']*'|\\'|[^[\]'\\])*\]/g;

/** What stands for a redacted text that nobody has kept. */
export const DISCARDED_TEXT = '[redacted: repeat this command with --reveal]';

/** Replaces {@link DISCARDED_TEXT} for somebody who would be refused. */
export function notRevealable(host: string): string {
  return `[redacted: root on ${host} can see this with --reveal]`;
}

/** Removes the parts of a command's output that differ between runs and hosts, so that failures can be compared. */
export function withoutVolatile(output: string): string {
  return output.replace(REDACTION_REFERENCE, '[redacted]').replace(VOLATILE, '0');
}
