/** A key as the store has it. */
export interface StoredKey {
  readonly value: Buffer;
  /** 0 if the key has no lease. */
  readonly lease: bigint;
  readonly modRevision: number;
}

/** The store's part in a registration. Each call rejects if the store can't be reached in time. */
export interface RegistrationStore {
  read(key: string): Promise<StoredKey | undefined>;
  /** Creates a lease. Fails with `failed_precondition` if it exists already. */
  grant(lease: bigint, ttl: number): Promise<void>;
  /** Returns false if there is no such lease. */
  renew(lease: bigint): Promise<boolean>;
  /**
   * Ends a lease, which deletes its keys, and returns the revision. Fails with `not_found` if there is no such lease.
   */
  revoke(lease: bigint): Promise<number>;
  /**
   * Puts the key with a lease, or without one if it is 0, if it still has the given `modRevision`; 0 means that it must
   * not exist. Returns false if it has changed. Fails with `not_found` if there is no such lease.
   */
  put(key: string, value: string, lease: bigint, modRevision: number): Promise<boolean>;
}

/** Checks the service once. Returns undefined if it is well, otherwise what is wrong. */
export type HealthCheck = () => Promise<string | undefined>;

export type RegistrationStatus =
  /** The service hasn't passed its check yet. */
  | 'starting'
  | 'registered'
  /** The check has failed, so the key is removed. */
  | 'unhealthy'
  /** The check has failed, but the store hasn't removed the key yet. */
  | 'removing'
  /** The key belongs to somebody else. */
  | 'conflict'
  /** The store doesn't answer, or refuses the request; it is asked again. */
  | 'unreachable'
  | 'rejected';

export interface RegistrationState {
  readonly status: RegistrationStatus;
  /** Why the key isn't registered; empty if it is. */
  readonly reason: string;
}
