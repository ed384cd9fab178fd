import type { TokenGrant } from '../../proto/generated/member.ts';
import type { Passwords } from './passwords.ts';

/** The user to whom a token was issued. */
export interface TokenOwner {
  readonly user: string;
  /** The only auth revision at which the token is valid; undefined if it is valid at later ones too. */
  readonly revision?: number;
}

/** A token that a log entry has made valid. */
export interface GrantedToken {
  readonly digest: Buffer;
  readonly user: string;
  /** The index of the log entry, which is part of the token. */
  readonly index: number;
}

/** Replicates tokens to all members through the raft log. */
export interface TokenReplicator {
  /** The index of the last entry that this member has applied. */
  readonly appliedIndex: number;
  /** Makes a token valid on all members, or ends it. Resolves with the index of the log entry. */
  grant(grant: TokenGrant): Promise<number>;
  /** Resolves when this member has applied everything that is committed now. */
  linearizable(): Promise<void>;
}

/** Issues and validates tokens. */
export interface TokenProvider {
  /** Issues a token for a user whose password was verified at this auth revision. */
  issue(user: string, authRevision: number, replicator: TokenReplicator): Promise<string>;
  /** Returns the owner of a token; undefined if the token isn't valid. */
  find(token: string, replicator: TokenReplicator): TokenOwner | undefined | Promise<TokenOwner | undefined>;
  /** Called when a grant is applied, on every member. */
  add(token: GrantedToken): void;
  /** Ends a valid token on all members, if tokens of this kind can be ended. */
  revoke(token: string, user: string, replicator: TokenReplicator): Promise<void>;
  /** Called when a revocation is applied, on every member. */
  remove(token: Omit<GrantedToken, 'index'>): void;
  /** Invalidates the tokens of a user, or of all users. */
  invalidate(user: string | undefined): void;
}

/**
 * The means by which a member authenticates callers. Their tokens and caches are in memory only, and are lost at a
 * restart.
 */
export interface AuthProviders {
  readonly tokens: TokenProvider;
  readonly passwords: Passwords;
  /** Whether the common name in a client's certificate is the name of its user. */
  readonly acceptsCertificates: boolean;
}
