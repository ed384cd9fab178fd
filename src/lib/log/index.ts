/**
 * The real implementations of `Log` (../io/log.ts), and writes to the standard streams, which let no
 * control character of a key reach a terminal. Start with log.ts.
 */

export { logConsoleErrors, pinoLog } from './log.ts';
export { logDestination } from './log-destination.ts';
export { ignoreClosedPipes, logToStderr, writeStderr, writeStdout } from './stdio.ts';
export { queueTerminalOutput } from './terminal.ts';
export { terminalLog, textLog } from './text-log.ts';
