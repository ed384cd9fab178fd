import type { FlagSet } from '../../lib/flags/index.ts';

/** A command of confetd other than the daemon. */
export interface Subcommand {
  /** The help, without the flags. */
  readonly usage: string;
  readonly flags: FlagSet;
  /** The values of its argument, for shell completion. */
  readonly suggestions?: readonly string[];
  /** Takes the arguments after the command's name. Prints any error, and returns the exit code. */
  run(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<number>;
}
