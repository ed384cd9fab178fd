import type { TokenGrant } from '../../proto/generated/member.js';
import type { Passwords } from './passwords.js';

/** Who has a token. */
export interface TokenOwner {
  readonly user: string;
  /** The revision of users and roles that the token is for; undefined if it is valid for later ones, too. */
  readonly revision?: number;
}

/** A token that a log entry has made valid. */
export interface GrantedToken {
  readonly digest: Buffer;
  readonly user: string;
  /** The index of the log entry, which is part of the token. */
  readonly index: number;
}

/** The log, as far as tokens need it. */
export interface TokenLog {
  /** The index of the last entry that this member has applied. */
  readonly appliedIndex: number;
  /** Makes a token valid on all members. Resolves with the index of the log entry. */
  grant(grant: TokenGrant): Promise<number>;
  /** Resolves when this member has applied everything that is committed now. */
  linearizable(): Promise<void>;
}

/** Makes tokens, and recognizes them. */
export interface TokenProvider {
  /** Makes a token for a user whose password was checked at this revision of users and roles. */
  issue(user: string, authRevision: number, log: TokenLog): Promise<string>;
  /** Finds the holder of a token; undefined if it isn't valid. */
  find(token: string, log: TokenLog): TokenOwner | undefined | Promise<TokenOwner | undefined>;
  /** Called when a grant is applied, on every member. */
  add(token: GrantedToken): void;
  /** Ends the tokens of a user, or of all users. */
  invalidate(user: string | undefined): void;
}

/** What a member remembers of log-ins. It isn't part of the state: it ends with the process. */
export interface Logins {
  readonly tokens: TokenProvider;
  readonly passwords: Passwords;
  /** Whether the common name in a client's certificate is the name of its user. */
  readonly acceptsCertificates: boolean;
}
