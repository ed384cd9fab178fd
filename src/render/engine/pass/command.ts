import type { CommandResult, CommandSpec } from '../../../lib/subprocess/index.js';
import {
  commandTitle,
  describeExit,
  fitsEnvironmentVariable,
  substitute,
} from '../../../lib/subprocess/index.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';
import type { CommandRecord } from '../target/record.js';
import type { Target } from '../target/target.js';
import { firstPosition } from './complaint.js';
import type { PassContext } from './context.js';
import type { CommandKind } from './facts.js';

/** The files that a command is run for. */
export interface CommandSubject {
  readonly kind: CommandKind;
  /** The file with the new content: staged, or in place. */
  readonly src: string;
  /** More than one if a reload group has swapped several files. */
  readonly targets: readonly Target[];
  readonly revision: number;
}

export interface CommandRun {
  /** Its output is redacted if it may quote a sensitive file. */
  readonly result: CommandResult;
  readonly record: CommandRecord;
  /** The output as it is. Whatever is made from it has to be redacted. */
  readonly unredacted: string;
}

/** Runs a check, verify or reload command. */
export async function runCommand(
  spec: CommandSpec,
  timeoutMs: number,
  { kind, src, targets, revision }: CommandSubject,
  { deps, report, stopping, ended, sensitivity }: PassContext,
): Promise<CommandRun> {
  const dests = targets.map(({ resource }) => resource.dest);
  const list = dests.join('\n');
  const env = {
    CONFETD_SRC: src,
    // Omitted if it is too long: a script would mistake the first few for all.
    ...(fitsEnvironmentVariable(list) ? { CONFETD_DEST: list } : {}),
    CONFETD_COUNT: String(dests.length),
    CONFETD_REVISION: String(revision),
  };
  // The destinations of a verify or reload command, one per line, since a variable can't hold thousands of them.
  const input = kind === 'check' ? {} : { input: `${list}\n` };
  const command = substitute(spec, { src, dest: dests[0] ?? src });
  const signal = kind === 'reload' ? ended : stopping;
  report({ type: 'command', kind, dests });
  const running = { kind, sinceMs: deps.clock.monotonicMs() };
  for (const target of targets) target.command = running;
  const ran = await deps.run(command, { timeoutMs, env, signal, ...input });
  const result = { ...ran, output: redactedOutput(ran.output, targets, sensitivity) };
  for (const target of targets) target.command = undefined;
  const { ok, exit, durationMs } = result;
  report({ type: 'command ended', kind, durationMs });
  const output = ok ? '' : lastLines(result.output);
  deps.log.debug(
    { command, outcome: describeExit(exit), ms: durationMs, output: result.output },
    'command ran',
  );
  // A staged file no longer exists when somebody reads this.
  const name = commandTitle(substitute(spec, { src: dests[0] ?? src, dest: dests[0] ?? src }));
  const record = {
    at: deps.clock.wallMs(),
    ok,
    exit,
    detail: '',
    skipped: undefined,
    output,
    durationMs,
    command: name,
    revision,
  };
  return { result, record, unredacted: ran.output };
}

/** What a command or a service has said about these files, as far as it may be shown. */
export function redactedOutput(output: string, targets: readonly Target[], sensitivity: Sensitivity): string {
  const resources = targets.map(({ resource }) => resource);
  if (!sensitivity.hasSensitiveOutput(resources)) return output;
  const lines = lastLines(output);
  const files = resources.map(({ dest }) => ({ path: dest, dest }));
  return sensitivity.outputRedactor(resources)(lines, firstPosition(lines, files));
}

/**
 * The program that a command could not run because it isn't installed; undefined if the command ended in any other
 * way.
 */
export function missingProgram({ exit, output }: CommandResult): string | undefined {
  if (exit.type === 'notFound') return exit.program;
  // Shells report `sh: 1: nginx: not found` or `bash: line 1: nginx: command not found`.
  if (exit.type !== 'exited' || exit.code !== 127) return undefined;
  return /(\S+): (?:command )?not found/.exec(output)?.[1] ?? 'its program';
}

const MAX_OUTPUT_LINES = 5;
const MAX_OUTPUT_CHARACTERS = 2_000;

/** The end of a command's output, for messages and for the state that is kept across restarts. */
export function lastLines(output: string): string {
  return output.trimEnd().split('\n').slice(-MAX_OUTPUT_LINES).join('\n').slice(-MAX_OUTPUT_CHARACTERS);
}
