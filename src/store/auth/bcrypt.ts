/** Computes password hashes. They are slow by design: the time doubles with each increment of the cost. */
export interface Bcrypt {
  hash(password: string, cost: number): Promise<string>;
  matches(password: string, hash: string): Promise<boolean>;
}

export const MIN_BCRYPT_COST = 4;
/** At this cost a login takes several seconds, and clients would time out at a higher one. */
export const MAX_BCRYPT_COST = 16;
