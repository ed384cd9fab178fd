import { printableLine } from '../../lib/text/index.js';
import type { RegistrationState } from './types.js';

/** Describes the state of a registration for operators. */
export function describeRegistration(state: RegistrationState): string {
  return printableLine(textOf(state));
}

/** Why a registration that has ended couldn't remove its key. */
export function describeFailedRemoval({ status, reason }: RegistrationState): string {
  return status === 'rejected'
    ? printableLine(`the store refuses to remove the key, which remains until its lease expires: ${reason}`)
    : "the store doesn't answer, so the key remains until its lease expires";
}

function textOf({ status, reason }: RegistrationState): string {
  switch (status) {
    case 'registered':
      return 'registered';
    case 'starting':
      return reason === '' ? 'starting' : `not registered until its probe succeeds: ${reason}`;
    case 'unhealthy':
      return `removed because its probe fails: ${reason}`;
    case 'removing':
      return `its probe fails, but the key remains until the store removes it or its lease expires: ${reason}`;
    case 'conflict':
      return `not registered: ${reason}`;
    case 'unreachable':
      return `the store doesn't answer, trying again: ${reason}`;
    case 'rejected':
      return `the store refuses the registration, trying again: ${reason}`;
  }
}
