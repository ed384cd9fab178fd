import type { ByteString } from '../../lib/index.ts';
import type { KeyRange } from '../mvcc/index.ts';

/** The authenticated caller of a request. It is recorded in the log, and in the history as the author of a revision. */
export interface Principal {
  /** Empty if authentication is off. */
  readonly user: string;
  /** The common name in the client's certificate; empty if it had none. */
  readonly certificate: string;
  /** {@link Caller.accountName}, while authentication is off. */
  readonly account?: string | undefined;
  /** The auth revision at which the request was authorized; 0 if authentication is off. */
  readonly authRevision: number;
  /** Whether the member itself made the request, for example to expire a lease. */
  readonly isInternal: boolean;
  /** The message to record with the change that the request makes. */
  readonly message?: string | undefined;
}

export const ANONYMOUS: Principal = { user: '', certificate: '', authRevision: 0, isInternal: false };
/** The principal of requests that the member makes itself. They aren't subject to authorization. */
export const INTERNAL_PRINCIPAL: Principal = { ...ANONYMOUS, isInternal: true };

/** The credentials in a request and its connection. */
export interface Credentials {
  /** The metadata `token` or `authorization`; empty if there is none. */
  readonly token: string;
  /** {@link Caller.certificate} */
  readonly certificate: string;
  /** HTTP's basic authentication, which clients of the v2 API use. */
  readonly login?: { readonly user: string; readonly password: string; readonly address: string };
}

/** The client of one RPC. Implementations compute the properties lazily. */
export interface Caller {
  /** Whether the call should fail instead of waiting for a leader (etcd's `hasleader` metadata). */
  readonly requiresLeader: boolean;
  /** The client's IP address; empty if it isn't known. */
  readonly address: string;
  /** The common name in the certificate, which the listener has verified; empty if there is none. */
  readonly certificate: string;
  /** Whether a gRPC client has a verified certificate, and the request isn't one that it forwards for somebody else. */
  readonly hasOwnCertificate?: boolean;
  readonly credentials: Credentials;
  /**
   * Set for a caller that `--admin-group` allows only while authentication is enabled. It is the error message with
   * which the caller is rejected while authentication is disabled.
   */
  readonly restriction?: string | undefined;
  /** The user to whom the client says that its token belongs; not yet verified. Only a proxy needs it. */
  readonly claimedUser?: string | undefined;
  /** The message of the caller's change as its header has it; not yet validated. */
  readonly encodedMessage?: string | undefined;
  /** The token from the link that --demo prints, as the web page presents it; not yet verified. */
  readonly pageToken?: string | undefined;
  /** The name of the client's Unix account, if it runs on this host. Names an author, and must not grant anything. */
  readonly accountName?: string | undefined;
  /** Whether the client is root on the daemon's local socket, and hasn't marked the request as forwarded. */
  readonly isLocalRoot?: boolean;
  /** The client's Unix user ID, if it runs on this host and the ID can be determined. */
  account?(): Promise<number | undefined>;
  /** The same for a client of the JSON gateway, which has no `account`. Must not grant anything by itself. */
  httpAccount?(): Promise<number | undefined>;
  /**
   * Calls the listener if the client disconnects or cancels before the response is sent. Absent if that can't be
   * detected.
   */
  onDisconnect?(listener: () => void): void;
}

export const NO_CREDENTIALS: Credentials = { token: '', certificate: '' };
/** The caller of an in-process request, or of any request without information about its client. */
export const ANONYMOUS_CALLER: Caller = {
  requiresLeader: false,
  address: '',
  certificate: '',
  credentials: NO_CREDENTIALS,
};

/** The keys that a request reads or writes. */
export interface KeyAccess extends KeyRange {
  readonly access: 'read' | 'write';
}

/** The keys that are attached to a lease. They may be many, so they aren't listed. */
export interface LeaseAccess {
  readonly access: KeyAccess['access'];
  /** Returns the first key of the lease at or after `from`. */
  readonly next: (from: ByteString) => ByteString | undefined;
}

export type Access = KeyAccess | LeaseAccess;

/** The authorization rules as of the last applied log entry. */
export interface AuthRules {
  /** If false, every request is authorized and the rest of this interface is irrelevant. */
  readonly isEnabled: boolean;
  /** The auth revision, which increases with every change to users or roles. */
  readonly revision: number;
  /** Whether the user's roles permit all of these accesses. False if there is no such user. */
  allows(user: string, accesses: readonly Access[]): boolean;
  /** Whether the user has the role root, which permits everything. */
  isRoot(user: string): boolean;
  hasRole(user: string, role: string): boolean;
  /** An opaque value that changes whenever the user's password is set. */
  passwordTag(user: string): string;
  /**
   * Calls the listener after every change of users, roles or {@link isEnabled}. Returns a function that unsubscribes.
   */
  onChange(listener: () => void): () => void;
}

/** Determines who a caller is. */
export interface Authenticator {
  /**
   * Returns the principal to record in the log. Its user is empty if the caller gave no credentials, even with
   * authentication on; authorization then fails with `userEmpty`. Returns a promise only if a password must be
   * verified, or if this member hasn't yet applied the log entry that made the token valid.
   * @throws (or rejects with) etcd's `authFailed`, `invalidAuthToken`, `authOldRevision` or `tooManyRequests`.
   */
  identify(credentials: Credentials): Principal | Promise<Principal>;
}
