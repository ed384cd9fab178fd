import type { CommandSpec } from '../../../lib/subprocess/index.js';
import { commandText, describeExit, substitute } from '../../../lib/subprocess/index.js';
import type { Reason } from '../core/reasons.js';
import type { Target } from '../target/target.js';
import { runCommand } from './command.js';
import type { PassContext } from './context.js';
import { type PreviousFiles, restoreAll } from './replace/restore.js';

/**
 * Runs the verify commands of the members whose swap isn't final yet, each command once. If one fails, all of these
 * swaps are undone, and the reason is returned.
 */
export async function verify(
  members: readonly Target[],
  previousFiles: PreviousFiles,
  context: PassContext,
): Promise<Reason | undefined> {
  const swapped = members.filter(({ state }) => state.swap !== undefined);
  for (const { spec, timeoutMs, target, sharing } of commandsOf(swapped, context)) {
    const { dest } = target.resource;
    const revision = target.state.swap?.revision ?? 0;
    const targets = target.resource.groupName === undefined ? sharing : swapped;
    const subject = { kind: 'verify', src: dest, targets, revision } as const;
    const { result, record } = await runCommand(spec, timeoutMs, subject, context);
    for (const { state } of sharing) state.verify = record;
    // The swap stays recorded as unverified, so the next start continues from here.
    if (context.stopping.aborted) return { code: 'Applying' };
    if (result.ok) continue;
    const rolledBack = (await restoreAll(swapped, previousFiles, context)).length === swapped.length;
    const restored = swapped.map(({ resource }) => resource.dest);
    context.report({
      type: 'restored',
      dests: restored,
      command: commandText(spec),
      outcome: describeExit(result.exit),
    });
    return { code: 'VerifyFailed', exit: result.exit, output: record.output, rolledBack };
  }
  return undefined;
}

function commandsOf(swapped: readonly Target[], context: PassContext) {
  const found = new Map<
    string,
    { spec: CommandSpec; timeoutMs: number; target: Target; sharing: readonly Target[] }
  >();
  if (context.pass.syncOnly) return [];
  for (const target of swapped) {
    const { verifyCmd, verifyTimeoutMs, dest, groupName } = target.resource;
    if (verifyCmd === undefined) continue;
    const spec = substitute(verifyCmd, { src: dest, dest });
    // Like one with {{.dest}}, a command with "$CONFETD_DEST" verifies a single file.
    const isPerFile = groupName === undefined && /CONFETD_(SRC|DEST)/.test(commandText(spec));
    const id = JSON.stringify([spec, isPerFile ? dest : '']);
    const same = found.get(id);
    const timeoutMs = Math.max(verifyTimeoutMs, same?.timeoutMs ?? 0);
    found.set(id, { spec, timeoutMs, target, sharing: [...(same?.sharing ?? []), target] });
  }
  return [...found.values()];
}
