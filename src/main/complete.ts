import { complete } from '../cli/index.ts';
import { BACKENDS, DAEMON_FLAGS } from '../config/index.ts';
import { SUBCOMMANDS } from './subcommands.ts';

/** Lists the completions of the last word of a command line of confetd. */
export function completeConfetd(typed: readonly string[]): Promise<string> {
  const daemon = { flags: DAEMON_FLAGS, suggestions: BACKENDS };
  // A subcommand must be the first argument.
  const [first = '', ...more] = typed;
  const commands = more.length === 0 || Object.hasOwn(SUBCOMMANDS, first) ? SUBCOMMANDS : {};
  return complete({ flags: {}, commands, withoutCommand: daemon }, typed);
}
