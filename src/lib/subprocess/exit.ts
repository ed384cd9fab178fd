/** How a command ended, or why it didn't start. */
export type Exit =
  | { readonly type: 'exited'; readonly code: number }
  | { readonly type: 'killed'; readonly signal: string }
  | { readonly type: 'timedOut'; readonly timeoutMs: number }
  | { readonly type: 'cancelled' }
  | { readonly type: 'notFound' | 'notExecutable' | 'tooLarge'; readonly program: string }
  /** `error`: any other error of the system. */
  | { readonly type: 'notStarted'; readonly program: string; readonly error: string };

/** Such as `exit 1`, `timed out after 10s`, `killed by SIGTERM` or `not found: nginx`. */
export function describeExit(exit: Exit): string {
  switch (exit.type) {
    case 'exited':
      return `exit ${exit.code}`;
    case 'killed':
      return `killed by ${exit.signal}`;
    case 'timedOut':
      return `timed out after ${exit.timeoutMs < 1000 ? `${exit.timeoutMs}ms` : `${exit.timeoutMs / 1000}s`}`;
    case 'cancelled':
      return 'cancelled';
    case 'notFound':
      return `not found: ${exit.program}`;
    case 'notExecutable':
      return `not executable: ${exit.program}`;
    case 'tooLarge':
      return `too many bytes of arguments and environment for ${exit.program}`;
    case 'notStarted':
      return `can't run ${exit.program}: ${exit.error}`;
  }
}
