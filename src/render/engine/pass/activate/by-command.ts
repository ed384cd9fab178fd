import { sleep } from '../../../../lib/io/index.js';
import type { Work } from '../../schedule/reload-group.js';
import type { PassContext } from '../context.js';
import { type PreviousFiles, rollBack } from '../replace/restore.js';
import { adopt, clearRecords } from '../replace/swap-record.js';
import { type PassResult, type Result, undone } from '../result.js';
import { reload } from './reload.js';

/**
 * Makes the swaps final and runs the reload command once, in this pass or a later one. If that fails, the previous
 * files may be restored and reloaded.
 */
export async function reloadByCommand(
  { members, pacing }: Work,
  swapped: readonly Result[],
  previousFiles: PreviousFiles,
  context: PassContext,
): Promise<PassResult> {
  const { clock } = context.deps;
  let results = swapped;
  const before = adopt(members);
  const unsaved = new Set(before.keys());
  for (const { status, due } of results) if (status === 'written') pacing.swapped(due);
  const { postponedMs, restMs } = pacing.turn(members, context);
  const owed = members.filter(({ state }) => state.reload === 'pending');
  if (restMs > 0) await sleep(clock, restMs, context.stopping);
  const reloaded = postponedMs === 0 ? await reload(members, context) : undefined;
  for (const target of owed)
    if (reloaded !== undefined || target.state.reload === 'none') unsaved.add(target);
  if (reloaded?.failure?.code === 'ReloadFailed') {
    const back = new Set(await rollBack(reloaded, before, previousFiles, context));
    if (back.size > 0) await reload([...back], context);
    results = undone(results, back, { ...reloaded.failure, rolledBack: true }, context);
  }
  results = await clearRecords(results, unsaved, context);
  if (reloaded !== undefined) pacing.ran(reloaded.beganAtMs, clock.monotonicMs());
  return { results, reloaded, postponedMs };
}
