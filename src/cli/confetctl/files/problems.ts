import type { Occurrence } from '../../../fleet/index.js';
import { type Status, Status_State } from '../../../proto/generated/render.js';
import { stateName } from '../../../proto/index.js';

/** The reason of a file or a hook, from a daemon that was asked directly. */
export function occurrenceOf(dest: string, status: Pick<Status, 'state' | 'reason'> | undefined): Occurrence {
  const state = stateName(status);
  const isOnlyWarning = state === 'up_to_date' || status?.state === Status_State.UNSPECIFIED;
  return {
    host: '',
    dest,
    state: isOnlyWarning ? 'warning' : state,
    reason: status?.reason ?? { code: '', message: '' },
  };
}
