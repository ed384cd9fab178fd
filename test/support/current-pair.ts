import type { ByteString } from '../../src/lib/bytes.ts';
import { keyValueAt } from '../../src/store/mvcc/read/single-key.ts';
import type { Store } from '../../src/store/mvcc/store.ts';
import type { KeyValue } from '../../src/store/mvcc/types.ts';

/** Returns the key-value pair of a key at the store's current revision. */
export function currentPair({ tables, revision }: Store, key: ByteString): KeyValue | undefined {
  return keyValueAt(tables, key, revision, revision);
}
