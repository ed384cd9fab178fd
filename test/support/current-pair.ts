import type { ByteString } from '../../src/lib/bytes.js';
import { keyValueAt } from '../../src/store/mvcc/read/single-key.js';
import type { Store } from '../../src/store/mvcc/store.js';
import type { KeyValue } from '../../src/store/mvcc/types.js';

/** Returns the key-value pair of a key at the store's current revision. */
export function currentPair({ tables, revision }: Store, key: ByteString): KeyValue | undefined {
  return keyValueAt(tables, key, revision, revision);
}
