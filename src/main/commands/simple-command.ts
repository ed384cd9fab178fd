import { type FlagSet, type FlagValues, parseFlags, resolveSettings } from '../../lib/flags/index.ts';
import { codeOf, messageOf } from '../../lib/index.ts';
import { ignoreClosedPipes, writeStderr, writeStdout } from '../../lib/log/index.ts';
import { subcommandHelp } from '../help.ts';
import type { Subcommand } from './subcommand.ts';

interface SimpleCommand<Flags extends FlagSet> extends Pick<Subcommand, 'usage' | 'suggestions'> {
  readonly name: string;
  readonly flags: Flags;
  /** Returns the text to print. */
  readonly run: (
    flags: FlagValues<Flags>,
    args: readonly string[],
    env: NodeJS.ProcessEnv,
  ) => Promise<string>;
}

/** Creates a subcommand that has none of the daemon's settings. It exits with 2 for a usage error, and 1 for others. */
export function simpleCommand<Flags extends FlagSet>({
  name,
  run,
  ...help
}: SimpleCommand<Flags>): Subcommand {
  const { flags } = help;
  return {
    ...help,
    async run(argv, env) {
      ignoreClosedPipes();
      try {
        const given = parseFlags(flags, argv, { interspersed: true });
        for (const warning of given.warnings) writeStderr(`confetd ${name}: ${warning}\n`);
        if (given.help) writeStdout(subcommandHelp(name, help, argv));
        else writeStdout(await run(resolveSettings(flags, given).values, given.rest, env));
        return 0;
      } catch (error) {
        const isUsageError = codeOf(error) === 'usage';
        const hint = isUsageError ? `Try confetd ${name} --help.\n` : '';
        writeStderr(`confetd ${name}: ${messageOf(error)}\n${hint}`);
        return isUsageError ? 2 : 1;
      }
    },
  };
}
