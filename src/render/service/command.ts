import {
  type CommandResult,
  type CommandSpec,
  commandText,
  describeExit,
  fitsEnvironmentVariable,
  type RunCommand,
  substitute,
} from '../../lib/subprocess/index.js';
import { hideSecrets } from './check/secrets.js';
import type { Service } from './service.js';
import type { CheckContext, ServiceChange, ServiceResult } from './types.js';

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
  const result = await run(filled, { ...limits, env, ...input, ...(context && { context }) });
  if (context === undefined) return result;
  return {
    ...result,
    output: hideSecrets(result.output, context.secrets, `${commandText(filled)}\n${list}`),
  };
}

/** A `reload_cmd` as a service. Its exit code is the only proof, and nothing else is known about what it reloads. */
export function commandService(run: RunCommand, command: CommandSpec, timeoutMs: number): Service {
  async function reload({ files, revision = 0 }: ServiceChange, signal: AbortSignal): Promise<ServiceResult> {
    const target = { dests: files.map(({ dest }) => dest), revision };
    const { ok, exit, output, durationMs } = await runForFiles(run, command, target, { timeoutMs, signal });
    const reason = describeExit(exit);
    const steps = [{ type: 'reload', ok, text: reason, durationMs }] as const;
    return { status: ok ? 'active' : 'rejected', reason, output, notified: true, steps, exit };
  }

  return {
    health: async () => ({ status: 'unknown', reason: "a reload_cmd doesn't show whether its service runs" }),
    prepare: async () => ({ method: 'reload', pressure: undefined, conflicts: new Map() }),
    activate: (change, { signal }) => reload(change, signal),
  };
}
