import { ConfetdError } from '../../../lib/index.js';
import { hasSrcPlaceholder } from '../../../lib/subprocess/index.js';
import { goQuote } from '../../../lib/text/index.js';
import type { Resource } from '../../confdir/index.js';
import { ReasonError } from '../core/reasons.js';
import { describeSkip } from '../status/messages.js';
import type { Target } from '../target/target.js';
import { lastLines, missingProgram, runCommand } from './command.js';
import { aboutDestination, complaints, firstPosition } from './complaint.js';
import type { PassContext } from './context.js';

/** The file that check_cmd examines. */
export interface Checked {
  readonly path: string;
  readonly content: Buffer;
  readonly revision: number;
}

/** Runs check_cmd on the staged file. Fails with the reason `CheckFailed`, which names the destination. */
export async function check(
  target: Target,
  { path, content, revision }: Checked,
  context: PassContext,
): Promise<void> {
  const { checkCmd, checkTimeoutMs, dest, mainFileHint } = target.resource;
  if (checkCmd === undefined || context.pass.syncOnly) return;
  if (hasSrcPlaceholder(checkCmd)) assertNoForeignSyntax(path, target.resource);
  const subject = { kind: 'check', src: path, targets: [target], revision } as const;
  const { result, record, unredacted } = await runCommand(checkCmd, checkTimeoutMs, subject, context);
  const missing = context.pass.skipsUnavailable ? missingProgram(result) : undefined;
  if (missing !== undefined) {
    // Reported once, not for every change.
    if (target.state.check?.skipped?.program !== missing)
      context.report({
        type: 'skipped',
        kind: 'check',
        dests: [dest],
        reason: describeSkip(result.exit, missing),
      });
    target.state.check = { ...record, ok: true, output: '', skipped: { program: missing } };
    return;
  }
  target.state.check = record;
  if (result.ok) return;
  const examined = { path, dest, content };
  const located = complaints(unredacted, examined);
  const output = context.sensitivity.outputRedactor([target.resource])(
    located ?? lastLines(aboutDestination(unredacted, examined)),
    firstPosition(unredacted, [examined]),
  );
  const isLocated = located !== undefined && output === located;
  // nginx and Apache say this of a directive that belongs into another context.
  const hint = unredacted.includes('not allowed here') ? mainFileHint : undefined;
  throw new ReasonError({ code: 'CheckFailed', exit: result.exit, output, isLocated, hint });
}

/**
 * A file is staged where the links in `dest` lead, and the owner of a link chooses that path. So it may have a
 * character that means something to a shell only if the operator's own paths have it too.
 */
function assertNoForeignSyntax(staged: string, { dest, stageDir = '' }: Resource): void {
  const special = staged.match(/[^\w@%+=:,./\u00a0-\uffff-]/g) ?? [];
  const foreign = special.find((character) => !`${dest}${stageDir}`.includes(character));
  if (foreign === undefined) return;
  throw new ConfetdError(
    'config',
    `the check wasn't run, because the path of the staged file, ${goQuote(staged)}, contains ${goQuote(foreign)}: set dest to the file that its links lead to, or write "$CONFETD_SRC" instead of {{.src}}`,
  );
}
