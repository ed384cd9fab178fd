import type { ByteString } from '../../lib/index.js';
import type { KeyRange } from '../mvcc/index.js';

/** Who asks for something, as the log and the history name it. */
export interface Author {
  /** Empty if authentication is off. */
  readonly user: string;
  /** The common name in the client's certificate; empty if it had none. */
  readonly certificate: string;
  /** The revision of users and roles that permitted the request; 0 if authentication is off. */
  readonly authRevision: number;
  /** The member does it by itself, such as expiring a lease. */
  readonly byMember: boolean;
}

export const ANONYMOUS: Author = { user: '', certificate: '', authRevision: 0, byMember: false };
export const BY_MEMBER: Author = { ...ANONYMOUS, byMember: true };

/** What a request and its connection say about who asks. */
export interface Credentials {
  /** The metadata `token` or `authorization`; empty if there is none. */
  readonly token: string;
  /** {@link Caller.certificate} */
  readonly certificate: string;
  /** HTTP's basic authentication, which clients of the v2 API use. */
  readonly login?: { readonly user: string; readonly password: string; readonly address: string };
}

/** A caller of a method. Its parts are read only when they are needed. */
export interface Caller {
  /** It prefers an error to waiting for a leader. */
  readonly requiresLeader: boolean;
  /** The IP address that it connects from; empty if it isn't known. */
  readonly address: string;
  /** The common name in the certificate, which the listener has verified; empty if there is none. */
  readonly certificate: string;
  readonly credentials: Credentials;
  /** If it may be served only while authentication is enabled (`--admin-group`): the message with which to refuse it. */
  readonly restriction?: string | undefined;
  /** Its user ID, if it runs on this host and that can be found out. */
  account?(): Promise<number | undefined>;
  /** Calls `left` if the caller goes away before it has its response; undefined if nobody would notice. */
  onDisconnect?(left: () => void): void;
}

export const NO_CREDENTIALS: Credentials = { token: '', certificate: '' };
/** This process itself, or a request that says nothing about its sender. */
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
  /** Returns the first key from this one on. */
  readonly next: (from: ByteString) => ByteString | undefined;
}

export type Access = KeyAccess | LeaseAccess;

/** Who may do what, according to the log entries applied so far. */
export interface AuthRules {
  /** Without authentication, everybody may do everything, and the other members of this interface mean nothing. */
  readonly isEnabled: boolean;
  /** Increases with every change of users and roles. */
  readonly revision: number;
  /** Whether the user's roles permit all of these accesses. False if there is no such user. */
  allows(user: string, accesses: readonly Access[]): boolean;
  /** Whether the user has the role root, which permits everything. */
  isRoot(user: string): boolean;
  hasRole(user: string, role: string): boolean;
  /** Differs after each change of the user's password. */
  passwordTag(user: string): string;
  /** Calls the listener after every change of users, roles or {@link isEnabled}. Returns how to remove it. */
  onChange(listener: () => void): () => void;
}

/** Finds out who a caller is. */
export interface Authenticator {
  /**
   * Returns the author for the log. If authentication is on, its user may still be empty: the caller gave no
   * credentials, and etcd refuses what needs a user with `userEmpty`. Throws or rejects with etcd's errors for
   * credentials that are wrong. Returns a promise only if a password must be checked, or if this member hasn't yet
   * applied the log entry that made the token valid.
   */
  identify(credentials: Credentials): Author | Promise<Author>;
}
