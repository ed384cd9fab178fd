/** Keeps an emergency edit from being overwritten, and records its beginning and its end. See `EmergencyEdit`. */

import { isDeepStrictEqual } from 'node:util';
import type { Mirror } from '../../../backends/index.ts';
import { ownedBytes } from '../../../lib/index.ts';
import { type Evaluation, type ManagedFile, scan } from '../../desired/index.ts';
import { isPem, sha256 } from '../../disk/index.ts';
import { hasJudged } from '../commands/output.ts';
import type { GroupParts } from '../group-parts.ts';
import { asInPlace, checkInPlace } from './verify.ts';

/** Evaluates a file, and blocks it if it has an emergency edit. Any other reason of the evaluation comes first. */
export async function keepEdit(
  file: ManagedFile,
  evaluate: () => Promise<Readonly<Evaluation>>,
  keys: Mirror,
  group: GroupParts,
): Promise<Readonly<Evaluation>> {
  const { dest, destination, emergencyEdit: edit, record, resource } = file;
  const onLooked = edit.beginLook();
  const evaluation = await evaluate();
  const { reason, desired, observed, differences } = evaluation;
  if (!edit.isPossible) return evaluation;
  if (observed === undefined) await scan([file], group.disk);
  const { disk, isOverdue } = destination;
  if (disk === undefined || isOverdue || reason?.code === 'StateFailed') return evaluation;

  const isFound = edit.isKept;
  const baseline = isFound ? edit.baseline(keys) : undefined;
  const isKept =
    isFound &&
    // A pause already keeps an edit that is found during it, as it does without a restart.
    (reason?.code !== 'Paused' || record.value.keptEdit !== undefined) &&
    !(reason === undefined && desired?.version.sha256 === disk.sha256) &&
    !(baseline !== undefined && edit.hasKeyChange(baseline, keys)) &&
    !(await mustYieldToStart(file, keys, group));
  const { keptEdit, root } = record.value;
  const kept = { edit: { baseline, sha256: disk.sha256 }, root: edit.root.id };
  if (isKept && !isDeepStrictEqual({ edit: keptEdit, root }, kept))
    await group.records.writeAhead([{ dest, type: 'EditKept', ...kept }]);
  else if (!isKept && (isFound || keptEdit !== undefined))
    await group.records.writeAhead([{ dest, type: 'EditEnded', digest: isFound ? disk.sha256 : '' }]);
  onLooked();

  if (!isKept) {
    if (edit.rendered !== undefined) edit.rendered.endedAt ??= keys.revision;
    return evaluation;
  }
  if (resource.service !== undefined && desired?.content !== undefined && !isPem(desired.content))
    edit.rendered = { content: ownedBytes(desired.content) };
  if (reason !== undefined) return evaluation;
  const detail = differences.join(', ');
  return { ...evaluation, reason: { code: 'Modified', detail, isEmergency: true }, isUsable: true };
}

/**
 * Whether the daemon is about to start the service itself, or the service is down and couldn't start with the edit.
 * The check covers the whole configuration, so a good edit also yields if another file of the service is broken.
 */
async function mustYieldToStart(file: ManagedFile, keys: Mirror, group: GroupParts): Promise<boolean> {
  const { service, policy, disk, startsCommand } = group;
  const { emergencyEdit: edit, destination } = file;
  if (startsCommand && edit.isAtStart && (await service.look())?.status !== 'running') return true;
  if (file.resource.service === undefined || !policy.runsCommands) return false;
  const { stat, sha256: digest } = destination.disk ?? {};
  // An empty file passes most checks, but is more likely what a full disk has left.
  if (digest !== sha256(Buffer.alloc(0))) {
    if (stat === edit.checkedStat && service.failedCheck === undefined) return false;
    edit.checkedStat = stat;
    const { failures } = await checkInPlace(await asInPlace([file], { keys, all: new Map() }, disk), group);
    const failure = failures.get(file.dest);
    if (failure?.code !== 'CheckFailed' || !hasJudged(failure.exit)) return false;
  }
  const status = (await service.look())?.status;
  return status === 'stopped' || status === 'crashed';
}
