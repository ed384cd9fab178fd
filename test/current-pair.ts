import type { ByteString } from '../src/base/bytes.js';
import { pairAt } from '../src/store/read/single-key.js';
import type { Store } from '../src/store/store.js';
import type { KeyValue } from '../src/store/types.js';

/** The current pair of a key. */
export function currentPair({ tables, revision }: Store, key: ByteString): KeyValue | undefined {
  return pairAt(tables, key, revision, revision);
}
