/** Computes password hashes. They are slow by design: the time doubles with each increment of the cost. */
export interface Bcrypt {
  hash(password: string, cost: number): Promise<string>;
  matches(password: string, hash: string): Promise<boolean>;
}

export const MIN_BCRYPT_COST = 4;
/** With this cost a log-in takes several seconds; clients would not wait for longer. */
export const MAX_BCRYPT_COST = 16;
