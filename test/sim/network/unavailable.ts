import { ConfetdError } from '../../../src/lib/errors.js';

/** The error of a call that no member answers. */
export function unavailable(what: string): ConfetdError {
  return new ConfetdError('unavailable', what);
}
