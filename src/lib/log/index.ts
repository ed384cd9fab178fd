/**
 * The real implementations of `Log` (../io/log.ts), and writes to the standard streams, which let no
 * control character of a key reach a terminal. Start with log.ts.
 */

export { logConsoleErrors, pinoLog } from './log.js';
export { logDestination } from './log-destination.js';
export { ignoreClosedPipes, logToStderr, writeStderr, writeStdout } from './stdio.js';
export { queueTerminalOutput } from './terminal.js';
export { terminalLog, textLog } from './text-log.js';
