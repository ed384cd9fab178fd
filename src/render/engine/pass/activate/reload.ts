import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../../../lib/index.js';
import { sleep } from '../../../../lib/io/index.js';
import type { CommandResult } from '../../../../lib/subprocess/index.js';
import { commandText, describeExit } from '../../../../lib/subprocess/index.js';
import type { Reason } from '../../core/reasons.js';
import { CUT_OFF_TWICE, isReloadDue, isReloadPending, waitsForChange } from '../../schedule/owed-reload.js';
import { describeSkip } from '../../status/messages.js';
import type { CommandRecord, DestinationState } from '../../target/record.js';
import type { Target } from '../../target/target.js';
import { lastLines, missingProgram, runCommand } from '../command.js';
import type { PassContext } from '../context.js';
import type { ReloadOutcome } from '../facts.js';

export interface Reloaded extends ReloadOutcome {
  /** Undefined if it succeeded. */
  readonly failure: Reason | undefined;
  /** The command was cut off because confetd stops. */
  readonly isCutOff: boolean;
  /** Clock.monotonicMs() */
  readonly beganAtMs: number;
}

export const CUT_OFF: Reason = { code: 'ReloadInterrupted', isRepeated: false };

/**
 * Time to wait after the command was killed: whatever killed it may be about to stop confetd too, as systemd does
 * with all processes of a unit.
 */
const STOP_FOLLOWS_MS = 1_000;

/**
 * Runs the group's reload command once, if it is due for any member. It stays pending until it succeeds, also across
 * restarts. Returns undefined if nothing was due.
 */
export async function reload(
  members: readonly Target[],
  context: PassContext,
): Promise<Reloaded | undefined> {
  if (context.pass.syncOnly || !members.some((target) => isReloadDue(target, context.pauses)))
    return undefined;
  const due = members.filter((target) => isReloadPending(target, context.pauses));
  const command = due[0]?.resource.reloadCmd;
  if (command === undefined) {
    for (const { state } of due) state.reload = 'none';
    return undefined;
  }
  const dests = due.map(({ resource }) => resource.dest);
  const timeoutMs = Math.max(...due.map(({ resource }) => resource.reloadTimeoutMs));
  const revision = Math.max(...due.map(({ state }) => state.applied?.revision ?? 0));
  const subject = { kind: 'reload', src: dests[0] ?? '', targets: due, revision } as const;
  await recordRepetition(due, commandText(command), context);
  const { clock } = context.deps;
  const beganAtMs = clock.monotonicMs();
  const { result, record } = await runCommand(command, timeoutMs, subject, context);
  if (result.exit.type === 'killed') await sleep(clock, STOP_FOLLOWS_MS, context.stopping);
  if (!result.ok && context.pass.skipsUnavailable && !context.stopping.aborted) {
    skip(due, result, record, context);
    return undefined;
  }
  const isCutOff = result.exit.type !== 'exited' && context.stopping.aborted;
  for (const target of due) {
    const { state } = target;
    state.lastReload = record;
    state.cutOff = isCutOff ? (state.cutOff ?? { command: commandText(command), times: 1 }) : undefined;
    if (result.ok) {
      target.reloads++;
      state.reload = 'none';
    } else target.failedReloads++;
  }
  const cutOff = due.every(waitsForChange) ? CUT_OFF_TWICE : CUT_OFF;
  const { ok, exit, durationMs } = result;
  const output = lastLines(result.output);
  const reason: Reason = isCutOff ? cutOff : { code: 'ReloadFailed', exit, output, rolledBack: false };
  const ended = { dests, command: commandText(command), ok, outcome: describeExit(exit), durationMs };
  return { ...ended, output, failure: ok ? undefined : reason, isCutOff, beganAtMs };
}

/** Skips a failed reload: the service reads the file when it starts, and the next change tries again. */
function skip(
  due: readonly Target[],
  result: CommandResult,
  record: CommandRecord,
  context: PassContext,
): void {
  const program = missingProgram(result) ?? '';
  const news = due.filter(
    ({ state: { lastReload } }) =>
      lastReload?.skipped?.program !== program || !isDeepStrictEqual(lastReload.exit, result.exit),
  );
  for (const { state } of due) {
    state.lastReload = { ...record, ok: true, skipped: { program } };
    state.reload = 'none';
    state.cutOff = undefined;
  }
  if (news.length > 0)
    context.report({
      type: 'skipped',
      kind: 'reload',
      dests: news.map(({ resource }) => resource.dest),
      reason: describeSkip(result.exit, program),
    });
}

/**
 * Counts the repetition of a reload that an earlier process left pending. This happens before it begins, since the
 * command may end confetd.
 */
export async function recordRepetition(
  due: readonly Target[],
  command: string,
  context: PassContext,
): Promise<void> {
  await Promise.all(
    due.map(async ({ state, swaps }) => {
      if (swaps > 0) return;
      const before = state.cutOff?.command === command ? state.cutOff.times : 0;
      state.cutOff = { command, times: before + 1 };
      await saveBefore('reloading', state, context);
    }),
  );
}

/** Saves a state before a step that has to happen even if that fails. */
export async function saveBefore(step: string, state: DestinationState, context: PassContext): Promise<void> {
  try {
    await context.states.save(state);
  } catch (error) {
    const fields = { dest: state.dest, error: messageOf(error) };
    context.deps.log.warn(fields, `the state can't be saved: ${step} anyway`);
  }
}
