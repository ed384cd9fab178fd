// The status of a file as the API returns it, and as a host reports it.

import type { ListEntry } from '../../src/fleet/hosts/entries.ts';
import { type DeepPartial, type Reason, Status, Status_State } from '../../src/proto/generated/render.ts';

type Fields = DeepPartial<Omit<Status, 'state' | 'reason'>>;

export const upToDate = (fields: Fields = {}): Status =>
  Status.fromPartial({ ...fields, state: Status_State.UP_TO_DATE });

/** Returns a function that creates a status in a state. Its reason has `code`, unless another one is given. */
const statusIn =
  (state: Status_State, code: string) =>
  (reason: string | DeepPartial<Reason> = '', fields: Fields = {}): Status =>
    Status.fromPartial({
      ...fields,
      state,
      reason: {
        code,
        isError: state === Status_State.FAILED || state === Status_State.BLOCKED,
        ...(typeof reason === 'string' ? { message: reason } : reason),
      },
    });

export const pending = statusIn(Status_State.PENDING, 'Applying');
export const blocked = statusIn(Status_State.BLOCKED, 'TooFewKeys');
export const paused = statusIn(Status_State.PAUSED, 'Paused');
export const failed = statusIn(Status_State.FAILED, 'CheckFailed');

export const UNVERIFIED = {
  code: 'Unverified',
  caveat: 'unconfirmed',
  message: 'nginx: its workers can not be seen',
};

export const START_WOULD_FAIL = {
  code: 'StartWouldFail',
  caveat: 'warned',
  summary: "its service's next start would fail",
  message: 'unknown directive\nthe test has failed',
  steps: [{ text: 'Repair it' }],
};

/** A file in a host's report, at revision 3. Its resource is named like the file. */
export function reportedFile(
  dest: string,
  state: ListEntry['state'],
  code: string,
  message: string,
  more: Partial<ListEntry> = {},
): ListEntry {
  const name = dest.slice(dest.lastIndexOf('/') + 1);
  return { dest, name, state, revision: 3, reason: { code, message }, subtrees: [''], ...more };
}
