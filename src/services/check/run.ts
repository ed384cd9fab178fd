import { maskCredentials } from '../../lib/credentials/index.ts';
import {
  type CommandOptions,
  type CommandResult,
  type CommandSpec,
  commandText,
  fitsEnvironmentVariable,
  type RunCommand,
  substitute,
} from '../../lib/subprocess/index.ts';
import type { CheckContext } from '../types.ts';
import { hideSecrets } from './secrets.ts';

/** The files that a check, verify or reload command is run for. */
export interface CommandFiles {
  readonly dests: readonly string[];
  /** The file with the new content, if it isn't in place yet. Only then is the standard input left empty. */
  readonly staged?: string | undefined;
  readonly revision: number;
  /** Set for the commands of a recipe. */
  readonly context?: CheckContext | undefined;
}

/** Runs a command with the placeholders, variables and input that docs/reference/conf.d.md describes. Never rejects. */
export async function runForFiles(
  run: RunCommand,
  command: CommandSpec,
  { dests, staged, revision, context }: CommandFiles,
  limits: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<CommandResult> {
  const [dest = ''] = dests;
  const src = staged ?? dest;
  const list = dests.join('\n');
  const env = {
    CONFETD_SRC: src,
    // Omitted if it is too long: a script would mistake the first few for all.
    ...(fitsEnvironmentVariable(list) && { CONFETD_DEST: list }),
    CONFETD_COUNT: String(dests.length),
    CONFETD_REVISION: String(revision),
  };
  // One per line, since a variable can't hold thousands of them.
  const input = staged === undefined && { input: `${list}\n` };
  const filled = substitute(command, { src, dest });
  const options = { ...limits, env, ...input };
  const runMasked = async (given: CommandOptions): Promise<CommandResult> => {
    const result = await run(filled, given);
    return { ...result, output: maskCredentials(result.output) };
  };
  if (context === undefined) return runMasked(options);
  let result = await runMasked({ ...options, context });
  if (!result.ok && context.wrongGuessSign !== undefined && result.output.includes(context.wrongGuessSign))
    result = await runMasked({ ...options, context: { ...context, args: [] } });
  return {
    ...result,
    output: hideSecrets(result.output, context.secrets, `${commandText(filled)}\n${list}`),
  };
}
