import type { ByteString } from '../../lib/index.js';
import { toBase64 } from '../model/bytes.js';
import { type KeyValue, transact } from './messages.js';

/** A key that is set, or deleted if the value is undefined. */
export interface KeyWrite {
  readonly key: ByteString;
  readonly value: ByteString | undefined;
  /** The key as the user has seen it; undefined if it didn't exist. */
  readonly known: Pick<KeyValue, 'modRevision'> | undefined;
}

/** etcd's CompareTarget for the revision of a key's last change. */
const MOD_REVISION = 2;

/**
 * Writes all keys. If somebody else has changed one since the user saw it, writes none and returns all as they are now. A
 * key with a lease keeps it.
 */
export async function write(
  writes: readonly KeyWrite[],
): Promise<readonly (KeyValue | undefined)[] | undefined> {
  const { isDone, found } = await transact({
    compare: writes.map(({ key, known }) => ({
      key: toBase64(key),
      target: MOD_REVISION,
      mod_revision: known?.modRevision ?? 0,
    })),
    success: writes.map(({ key: name, value, known }) => {
      const key = toBase64(name);
      if (value === undefined) return { request_delete_range: { key } };
      return { request_put: { key, value: toBase64(value), ignore_lease: known !== undefined } };
    }),
    failure: writes.map(({ key }) => ({ request_range: { key: toBase64(key) } })),
  });
  return isDone ? undefined : found.map(({ pairs }) => pairs[0]);
}
