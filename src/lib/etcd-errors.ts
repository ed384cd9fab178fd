import { ConfetdError, type ErrorCode } from './errors.ts';

/** The codes and messages of etcd 3.4, word for word, because clients compare them. */
const ETCD_ERRORS = {
  emptyKey: ['invalid_argument', 'key is not provided'],
  keyNotFound: ['invalid_argument', 'key not found'],
  valueProvided: ['invalid_argument', 'value is provided'],
  leaseProvided: ['invalid_argument', 'lease is provided'],
  tooManyOps: ['invalid_argument', 'too many operations in txn request'],
  duplicateKey: ['invalid_argument', 'duplicate key given in txn request'],
  invalidSortOption: ['invalid_argument', 'invalid sort option'],
  requestTooLarge: ['invalid_argument', 'request is too large'],
  compacted: ['out_of_range', 'mvcc: required revision has been compacted'],
  futureRevision: ['out_of_range', 'mvcc: required revision is a future revision'],
  leaseTtlTooLarge: ['out_of_range', 'too large lease TTL'],
  leaseNotFound: ['not_found', 'requested lease not found'],
  leaseExists: ['failed_precondition', 'lease already exists'],
  noSpace: ['resource_exhausted', 'mvcc: database space exceeded'],
  corrupt: ['data_loss', 'corrupt cluster'],
  noLeader: ['unavailable', 'no leader'],
  leaderChanged: ['unavailable', 'leader changed'],
  timedOut: ['unavailable', 'request timed out'],
  stopped: ['unavailable', 'server stopped'],
  notLeader: ['failed_precondition', 'not leader'],
  badLeaderTransferee: ['failed_precondition', 'bad leader transferee'],
  leaderTransferTimedOut: ['unavailable', 'request timed out, leader transfer took too long'],
  learnerUnsupported: ['failed_precondition', 'rpc not supported for learner'],
  memberNotFound: ['not_found', 'member not found'],
  memberIdExists: ['failed_precondition', 'member ID already exist'],
  peerUrlExists: ['failed_precondition', 'Peer URLs already exists'],
  badMemberUrls: ['invalid_argument', 'given member URLs are invalid'],
  memberNotLearner: ['failed_precondition', 'can only promote a learner member'],
  learnerNotReady: ['failed_precondition', 'can only promote a learner member which is in sync with leader'],
  tooManyLearners: ['failed_precondition', 'too many learner members in cluster'],
  notEnoughStarted: ['unknown', 're-configuration failed due to not enough started members'],
  unhealthy: ['unavailable', 'unhealthy cluster'],
  rootUserMissing: ['failed_precondition', 'root user does not exist'],
  rootRoleMissing: ['failed_precondition', 'root user does not have root role'],
  userExists: ['failed_precondition', 'user name already exists'],
  userEmpty: ['invalid_argument', 'user name is empty'],
  userNotFound: ['failed_precondition', 'user name not found'],
  roleExists: ['failed_precondition', 'role name already exists'],
  roleEmpty: ['invalid_argument', 'role name is empty'],
  roleNotFound: ['failed_precondition', 'role name not found'],
  roleNotGranted: ['failed_precondition', 'role is not granted to the user'],
  authFailed: ['invalid_argument', 'authentication failed, invalid user ID or password'],
  noPassword: ['unknown', 'authentication failed, password was given for no password user'],
  authNotEnabled: ['failed_precondition', 'authentication is not enabled'],
  authOldRevision: ['invalid_argument', 'revision of auth store is old'],
  invalidAuthToken: ['unauthenticated', 'invalid auth token'],
  invalidAuthManagement: ['invalid_argument', 'invalid auth management'],
  permissionDenied: ['permission_denied', 'permission denied'],
  permissionNotGiven: ['invalid_argument', 'permission not given'],
  permissionNotGranted: ['failed_precondition', 'permission is not granted to the role'],
  tooManyRequests: ['unknown', 'too many requests'],
} as const satisfies Record<string, readonly [ErrorCode, string]>;

/** How etcd's v2 API refuses a request without a sufficient login, word for word. Outside `/v2/keys`, there is no code. */
export const ETCD_V2_UNAUTHORIZED = 'Insufficient credentials';

export type EtcdErrorName = keyof typeof ETCD_ERRORS;

/** Many of etcd's errors share a code, so each also has the name under which it is listed above. */
class EtcdError extends ConfetdError {
  readonly etcdName: EtcdErrorName;

  constructor(name: EtcdErrorName) {
    super(ETCD_ERRORS[name][0], etcdMessage(name));
    this.etcdName = name;
  }
}

/** One of etcd's errors, as its clients know it. */
export function etcdError(name: EtcdErrorName): ConfetdError {
  return new EtcdError(name);
}

/** Whether {@link etcdError} created this error with one of these names. False for errors from another process. */
export function isEtcdError(error: unknown, ...names: readonly EtcdErrorName[]): boolean {
  return error instanceof EtcdError && names.includes(error.etcdName);
}

/** Only the message, for responses that contain it as text. */
export function etcdMessage(name: EtcdErrorName): string {
  // etcd passes this error of its auth package to clients untranslated.
  const prefix = name === 'noPassword' ? 'auth' : 'etcdserver';
  return `${prefix}: ${ETCD_ERRORS[name][1]}`;
}

/** Looks up the message of a gRPC status, as etcd's `rpctypes.Error` does: many errors share one status code. */
export function etcdErrorName(message: string): EtcdErrorName | undefined {
  return (Object.keys(ETCD_ERRORS) as EtcdErrorName[]).find((name) => etcdMessage(name) === message);
}

/** One of etcd's errors, as the client has received it from a server. */
export class RemoteEtcdError extends ConfetdError {
  readonly reason: EtcdErrorName;

  constructor(code: ErrorCode, reason: EtcdErrorName, options: { cause: unknown }) {
    super(code, etcdMessage(reason), options);
    this.reason = reason;
  }
}

/** Whether a call of the client failed because the server responded with this error. */
export function isRemoteEtcdError(error: unknown, reason: EtcdErrorName): boolean {
  return error instanceof RemoteEtcdError && error.reason === reason;
}

/**
 * Whether the store has denied a user a permission, which a role could grant. `--admin-group` and a read-only store proxy
 * refuse requests with the same status code, and no role helps against those.
 */
export function lacksPermission(error: unknown): boolean {
  return isEtcdError(error, 'permissionDenied') || isRemoteEtcdError(error, 'permissionDenied');
}
