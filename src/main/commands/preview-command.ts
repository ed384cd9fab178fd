// The code that `confetd render` and `confetd validate` share.

import { type PreviewCommandLine, parsePreviewCommandLine } from '../../config/index.ts';
import { protectCredentials } from '../../lib/credentials/index.ts';
import type { FlagSet } from '../../lib/flags/index.ts';
import { messageOf } from '../../lib/index.ts';
import { ignoreClosedPipes, writeStderr, writeStdout } from '../../lib/log/index.ts';
import { printDocument, withoutPosition } from '../../render/preview/index.ts';
import type { Subcommand } from './subcommand.ts';

/** A command that shows or checks files without writing them. */
interface PreviewCommand<Flags extends FlagSet> {
  readonly name: string;
  readonly usage: string;
  readonly flags: Flags;
  /** @throws `usage` if the flags contradict each other. */
  readonly check?: (commandLine: PreviewCommandLine<Flags>) => void;
  /** Returns the exit code. */
  readonly run: (commandLine: PreviewCommandLine<Flags>, env: NodeJS.ProcessEnv) => Promise<number>;
}

export function previewSubcommand<Flags extends FlagSet>(command: PreviewCommand<Flags>): Subcommand {
  return { ...command, run: (argv, env) => runPreviewCommand(command, argv, env) };
}

/** Parses the command line, and prints the help or runs the command. Prints any error, and returns the exit code. */
async function runPreviewCommand<Flags extends FlagSet>(
  { name, usage, flags, check, run }: PreviewCommand<Flags>,
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<number> {
  let commandLine: PreviewCommandLine<Flags> | undefined;
  try {
    commandLine = parsePreviewCommandLine(flags, argv, env);
    if (commandLine !== undefined) check?.(commandLine);
  } catch (error) {
    writeStderr(`confetd ${name}: ${messageOf(error)}\nTry confetd ${name} --help.\n`);
    return 1;
  }
  if (commandLine === undefined) {
    writeStdout((await import('../help.ts')).subcommandHelp(name, { usage, flags }, argv));
    return 0;
  }
  protectCredentials(commandLine.credentials, commandLine.flags['pass-env']);
  ignoreClosedPipes();
  try {
    return await run(commandLine, env);
  } catch (error) {
    const message = messageOf(error);
    if (commandLine.commandFlags.output === 'json')
      printDocument({ ok: false, files: [], errors: [withoutPosition(message)] });
    else {
      const advice = (await import('../help.ts')).referToConfetctl(commandLine.args[0] ?? '');
      writeStderr(`confetd: ${message}\n${advice ?? ''}`);
    }
    return 1;
  }
}
