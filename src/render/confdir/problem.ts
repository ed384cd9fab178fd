/**
 * A position in a file. Line and column start at 1; 0 means unknown. In a resource or hook they are
 * getters that load a parser, so read or copy them only for a message.
 */
export interface Position {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/**
 * An error or a warning about a file, in one sentence that says what was expected. With --strict, a warning is an
 * error.
 */
export interface ConfigProblem extends Position {
  readonly severity: 'error' | 'warning';
  readonly message: string;
  /** Marks a warning that is only a note, which --strict accepts. */
  readonly isExpected?: true;
  /** For a problem in CONFDIR/services: the service whose recipe has it. */
  readonly service?: string;
}

/** A problem of a file or directory as a whole. */
export function fileProblem(
  file: string,
  message: string,
  severity: ConfigProblem['severity'] = 'error',
): ConfigProblem {
  return { severity, file, line: 0, column: 0, message };
}
