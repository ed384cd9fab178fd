import { Status_State } from '../../proto/generated/render.ts';
import { type BriefStatus, countFiles, STATES, stateText } from '../../proto/index.ts';
import type { ManagedFile } from '../desired/index.ts';
import { wasTried } from './milestones.ts';

/** A reload that takes this long may be waiting for confetd itself. Most are verified sooner. */
const SLOW_RELOAD_MS = 2_000;

/** The state of a renderer in brief. Names no file and quotes no output: any local user can read a systemd unit's status. */
export interface RenderSummary {
  /** Such as `files: 2 up to date, 1 failed`. */
  readonly text: string;
  /** Whether the keys have yet to arrive from the source for the first time. */
  readonly awaitsKeys: boolean;
  /** Whether all that remains of the first pass over the files are slow reloads. */
  readonly awaitsReloads: boolean;
}

export function summaryText(status: BriefStatus): string {
  const { notableFiles, hooks, configErrorCount, filesKnown, source, sourceState } = status;
  const files =
    STATES.flatMap((state) => {
      const count = countFiles(status, state);
      return count === 0 ? [] : `${count} ${stateText(state)}`;
    }).join(', ') || 'none';
  const withWarnings = notableFiles.filter(({ status }) => (status?.warnings.length ?? 0) > 0).length;
  const failedHooks = hooks.filter(({ status }) => status?.state === Status_State.FAILED).length;
  const blockedHooks = hooks.filter(({ status }) => status?.state === Status_State.BLOCKED).length;
  const parts = [
    sourceState === 'lost' && `the source (${source}) is unreachable`,
    sourceState === 'connecting' && `connecting to the source (${source})`,
    filesKnown ? `files: ${files}` : 'waiting for the keys',
    withWarnings > 0 && `files with warnings: ${withWarnings}`,
    failedHooks > 0 && `failed hooks: ${failedHooks}`,
    blockedHooks > 0 && `blocked hooks: ${blockedHooks}`,
    configErrorCount > 0 && `errors in conf.d: ${configErrorCount}`,
  ];
  return parts.filter((part) => part !== false).join('; ');
}

/** See {@link RenderSummary.awaitsReloads}. The unchanged files of a reload group wait for its reload too. */
export function awaitsReloads(
  files: readonly ManagedFile[],
  groupOf: (file: ManagedFile) => unknown,
  nowMs: number,
): boolean {
  const isSlow = ({ running }: ManagedFile): boolean =>
    running?.kind === 'reload' && nowMs - running.sinceMs >= SLOW_RELOAD_MS;
  const slowGroups = new Set(files.filter(isSlow).map(groupOf));
  return slowGroups.size > 0 && files.every((file) => wasTried(file) || slowGroups.has(groupOf(file)));
}
