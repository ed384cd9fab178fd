import { printableLine, shellQuote } from '../../lib/text/index.ts';

type RegistrationStatus =
  /** The service hasn't passed its check yet. */
  | 'starting'
  | 'registered'
  /** The check has failed, so the key is removed. */
  | 'unhealthy'
  /** The check has failed, but the store hasn't removed the key yet. */
  | 'removing'
  /** The key belongs to another registration or client. */
  | 'conflict'
  /** The store doesn't respond; the request is retried. */
  | 'unreachable'
  /** The store has rejected the request, which is retried. */
  | 'rejected';

export interface RegistrationState {
  readonly status: RegistrationStatus;
  /** Why the key isn't registered; empty if it is. */
  readonly reason: string;
}

/** Describes the state of a registration for operators. */
export function describeRegistration(state: RegistrationState): string {
  return printableLine(statusText(state));
}

/** Explains why a registration couldn't remove its key when it was closed. */
export function describeFailedRemoval({ status, reason }: RegistrationState): string {
  return status === 'rejected'
    ? printableLine(
        `the store rejects the removal of the key, which remains until its lease expires: ${reason}`,
      )
    : "the store doesn't respond, so the key remains until its lease expires";
}

function statusText({ status, reason }: RegistrationState): string {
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
      return `the store doesn't respond, retrying: ${reason}`;
    case 'rejected':
      return `the store rejects the registration, retrying: ${reason}`;
  }
}

/** Says how a user gets the permissions to register this key. */
export function roleAdvice(key: string): string {
  return `as root, extend a role of this user with: confetctl role add ROLE --register ${shellQuote(key)}`;
}
