/**
 * Dates, times, durations, and the process IDs of nginx (`2026/12/17 07:23:51 [emerg] 4206#4206: `), HAProxy
 * (`[ALERT]    (4206) : `) and syslog (`named[4206]: `). Other numbers in brackets tell one failure from another,
 * except for the random ID in `[redacted 1a2b3c4d]`.
 */
const VOLATILE =
  /\d{4}[-/]\d\d[-/]\d\d|\d\d?:\d\d:\d\d(?:[.,]\d+)?|\d+(?:\.\d+)? m?s\b|\d+#\d+|\((?<=\[[A-Z]+\] +\()\d+\)(?= : )|(?<=[\w.-])\[\d+\](?=: )|(?<=\[redacted )[\da-f]{8}/g;

/** Removes the parts of a command's output that differ between runs and hosts, so that failures can be compared. */
export function withoutVolatile(output: string): string {
  return output.replace(VOLATILE, '0');
}
