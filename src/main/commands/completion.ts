import { complete, completionInstructions, completionScript, SHELLS } from '../../cli/index.js';
import { parseFlags } from '../../lib/flags/index.js';
import { messageOf } from '../../lib/index.js';
import { writeStderr, writeStdout } from '../../lib/node/index.js';
import { BACKENDS } from '../flags/confd-flags.js';
import { DAEMON_FLAGS } from '../flags/flags.js';
import { SUBCOMMANDS, type Subcommand } from '../subcommands.js';

const USAGE = `Usage: confetd completion ${SHELLS.join('|')}\n\n${completionInstructions('confetd')}\n`;

export const completionSubcommand: Subcommand = {
  usage: USAGE,
  flags: {},
  suggestions: SHELLS,
  async run(argv) {
    try {
      const { help, rest } = parseFlags({}, argv, { interspersed: true });
      writeStdout(help ? USAGE : completionScript('confetd', rest));
      return 0;
    } catch (error) {
      writeStderr(`confetd: ${messageOf(error)}\n`);
      return 2;
    }
  },
};

/** Lists the completions of the last word of a command line of confetd. */
export function completeConfetd(typed: readonly string[]): Promise<string> {
  const daemon = { flags: DAEMON_FLAGS, suggestions: BACKENDS };
  // A subcommand must be the first argument.
  const [first = '', ...more] = typed;
  const commands = more.length === 0 || Object.hasOwn(SUBCOMMANDS, first) ? SUBCOMMANDS : {};
  return complete({ flags: {}, commands, withoutCommand: daemon }, typed);
}
