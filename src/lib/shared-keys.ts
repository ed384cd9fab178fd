/** A header of confetd's response to /version. It tells a client that the v2 and v3 APIs show the same keys. */
export const SHARED_KEYS_HEADER = 'x-confetd-shared-keys';
