import { withTimeout } from '../../../lib/io/index.js';
import { stateOf } from '../core/status.js';
import type { RenderDeps } from '../deps.js';
import type { ManagedFile } from '../file/managed-file.js';

/** Number of files to check in one turn of the event loop. A check takes a few microseconds. */
const SLICE = 500;
/** A mount that hangs must not delay the status. A later scan finds its files unreachable at once. */
const TIMEOUT_MS = 1_000;

/** Returns the files that have changed since a reconcile left them up to date, or reported an edit. Reads none of them. */
export async function findEdited(
  all: Iterable<ManagedFile>,
  { files, clock }: Pick<RenderDeps, 'files' | 'clock'>,
): Promise<readonly ManagedFile[]> {
  const candidates = [...all].filter(isKnown);
  const edited: ManagedFile[] = [];
  const check = async (file: ManagedFile): Promise<void> => {
    const version = await files.version(file.dest).catch(() => 'unreachable');
    // A reconcile may have begun or ended meanwhile.
    if (isKnown(file) && version !== file.drift.version) edited.push(file);
  };
  const checks: Promise<void>[] = [];
  for (let start = 0; start < candidates.length; start += SLICE) {
    if (start > 0) await clock.yield();
    checks.push(...candidates.slice(start, start + SLICE).map(check));
  }
  if (checks.length > 0) await withTimeout(clock, TIMEOUT_MS, Promise.all(checks));
  // A copy, because checks that have timed out may still add to the list.
  return [...edited];
}

function isKnown({ reason, pendingRevision, drift }: ManagedFile): boolean {
  const state = stateOf(reason);
  return (
    state !== 'Pending' && state !== 'Failed' && pendingRevision === undefined && drift.version !== undefined
  );
}
