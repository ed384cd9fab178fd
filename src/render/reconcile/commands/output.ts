import type { Exit, RunCommand } from '../../../lib/subprocess/index.ts';
import { lastLinesOf } from '../../../lib/text/index.ts';
import type { Resource } from '../../confdir/index.ts';
import type { Sensitivity } from '../../desired/index.ts';
import { firstPosition, MAX_CHECK_LINES } from './diagnostics.ts';

const MAX_LINES = 5;
const MAX_CHARACTERS = 2_000;
/** HAProxy prints these two lines before its first warning or alert. */
const HAPROXY_PREAMBLE = /^\[NOTICE\][ \d/]*\(\d+\) : (?:haproxy version|path to executable) is .*\n/gm;

/** The end of a command's output, for messages and records. */
export function lastLines(output: string, limit = MAX_LINES): string {
  const lines = output.replace(HAPROXY_PREAMBLE, '').trimEnd().split('\n');
  return lastLinesOf(lines, limit).join('\n').slice(-MAX_CHARACTERS);
}

/** What a command or a service has said about these files, as far as it may be shown. */
export function redactOutput(
  output: string,
  files: readonly { readonly resource: Resource; readonly content?: Buffer | undefined }[],
  sensitivity: Sensitivity,
): string {
  const resources = files.map(({ resource }) => resource);
  if (!sensitivity.hasSensitiveOutput(resources)) return output;
  const lines = lastLines(output, MAX_CHECK_LINES);
  const examined = files.map(({ resource: { dest }, content }) => ({
    path: dest,
    dest,
    content,
    isPublic: !sensitivity.isSensitive({ dest }),
  }));
  return sensitivity.outputRedactor(resources)(lines, firstPosition(lines, examined));
}

/** The program that a command couldn't run because it isn't installed; undefined if it has ended in any other way. */
export function missingProgram(exit: Exit, output: string): string | undefined {
  if (exit.type === 'notFound') return exit.program;
  // This is how dash ends a search without result if PATH has a directory that the user may not enter, as after `su`.
  if (exit.type === 'exited' && exit.code === 126)
    return /exec: ([^\s/]+): Permission denied/.exec(output)?.[1];
  // Shells report `sh: 1: nginx: not found` or `bash: line 1: nginx: command not found`.
  if (exit.type !== 'exited' || exit.code !== 127) return undefined;
  return /(\S+): (?:command )?not found/.exec(output)?.[1] ?? 'its program';
}

/** Returns a runner for which a command has succeeded if its program isn't installed. */
export function skippingMissingPrograms(run: RunCommand): RunCommand {
  return async (...command) => {
    const result = await run(...command);
    const program = missingProgram(result.exit, result.output);
    return program === undefined ? result : { ...result, ok: true, exit: { type: 'notFound', program } };
  };
}

/** The program of a command that {@link skippingMissingPrograms} has skipped; undefined if it has run. */
export function skippedProgram(
  run: { readonly ok: boolean; readonly exit: Exit | undefined } | undefined,
): string | undefined {
  return run?.ok === true && run.exit?.type === 'notFound' ? run.exit.program : undefined;
}

/** The exit code of a shell. */
const COMMAND_NOT_FOUND = 127;

/** Whether a check has run to its end. Any other failure says nothing about the files. */
export function hasJudged(exit: Exit): boolean {
  return exit.type === 'exited' && exit.code !== COMMAND_NOT_FOUND;
}
