// Limits a host's report to what that host's status shows to a user.

import { fails } from '../../grading/index.ts';
import type { RenderStatusResponse } from '../../proto/generated/render.ts';
import { buildDetails, type HostDetails, reportedEntries } from './details.ts';
import type { ListEntry } from './entries.ts';

export const HIDDEN_ERROR: ListEntry = {
  dest: '',
  state: 'failed',
  reason: {
    code: 'ErrorHidden',
    summary: 'a hidden file, hook or setting has an error',
    message: 'a file, a hook or conf.d has an error, which this user may not see',
  },
};

/** Whether the daemon may have left a file, a hook or an error of conf.d out of a status. */
export function hidesSomething(status: RenderStatusResponse): boolean {
  const { hidden, hiddenHooks, configErrors, configErrorCount } = status;
  return hidden + hiddenHooks > 0 || (configErrorCount > 0 && configErrors.length === 0);
}

/**
 * Replaces the list of a host's details with that of `visible`, its status as the daemon has redacted it for a user.
 * The counts stay, and one error stands for all hidden failures, so that the host doesn't seem healthier than it is.
 */
export function withoutHidden(details: HostDetails, visible: RenderStatusResponse): HostDetails {
  const { list } = buildDetails(reportedEntries(visible));
  // Readers compare the listed files with the report's counts, to find out whether all others are up to date.
  const reported = new Set(details.list.map(({ name, dest }) => name !== undefined && dest));
  const own = list.filter(({ name, dest }) => name === undefined || reported.has(dest));
  const shown = new Set([
    ...visible.resources.map(({ dest }) => dest),
    ...visible.hooks.map(({ name }) => name),
    ...list.map(({ reason, dest }) => dest || reason.code),
  ]);
  const hidesFailure = details.list.some(
    (one) => !one.scope && fails(one, 'status') && !shown.has(one.dest || one.reason.code),
  );
  return { ...details, list: hidesFailure ? [HIDDEN_ERROR, ...own] : own };
}
