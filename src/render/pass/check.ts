import { ConfetdError } from '../../base/errors.js';
import type { Target } from '../target/target.js';
import { missingProgram, runCommand, withOutput } from './command.js';
import { aboutDestination, complaints } from './complaint.js';
import type { PassContext } from './context.js';

/** The file that check_cmd examines. */
export interface Checked {
  readonly path: string;
  readonly content: Buffer;
  readonly revision: number;
}

/** Runs check_cmd on the staged file. Fails with a `command` error that names the destination. */
export async function check(
  target: Target,
  { path, content, revision }: Checked,
  context: PassContext,
): Promise<void> {
  const { checkCmd, checkTimeoutMs, dest, partHint } = target.resource;
  if (checkCmd === undefined || context.pass.syncOnly) return;
  const subject = { kind: 'check', src: path, targets: [target], revision } as const;
  const { result, record } = await runCommand(checkCmd, checkTimeoutMs, subject, context);
  const missing = context.pass.skipsUnavailable ? missingProgram(result) : undefined;
  if (missing !== undefined) {
    const reason = `${missing} is not installed`;
    const outcome = `skipped: ${reason}`;
    // Reported once, not for every change.
    if (target.state.check?.outcome !== outcome)
      context.report({ type: 'skipped', kind: 'check', dests: [dest], reason });
    target.state.check = { ...record, ok: true, outcome, output: '', skipped: true };
    return;
  }
  target.state.check = { ...record, skipped: false };
  if (result.ok) return;
  const examined = { path, dest, content };
  const why =
    complaints(result.output, examined) ??
    withOutput({ ...result, output: aboutDestination(result.output, examined) });
  // nginx and Apache say this of a directive that belongs into another context.
  const hint = partHint !== undefined && result.output.includes('not allowed here') ? `\n${partHint}` : '';
  throw new ConfetdError('command', `Config check failed: ${why}${hint}`);
}
