/** TODO: what it is, what it guarantees, where to start reading. */

export { SEGMENT_BYTES } from './segment.js';
export type { WalContents, WalOptions } from './types.js';
export { Wal } from './wal.js';
