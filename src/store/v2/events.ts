import { toByteString, toBytes } from '../../lib/index.ts';
import type { V2Record } from '../../proto/generated/store.ts';
import type { StoreEvent } from '../mvcc/index.ts';
import { deletedFile, directoryNode, fileNode, withExpiry } from './nodes.ts';
import { isValidPath } from './paths.ts';
import type { V2Action, V2Event, V2Node } from './types.ts';

/** Translates events for watchers. Watchers of the same path receive the same object. */
export class EventTranslator {
  #last: { readonly source: StoreEvent; readonly event: V2Event | undefined } | undefined;

  /** Undefined if the v2 API doesn't show the event. */
  translate(source: StoreEvent, revision: number): V2Event | undefined {
    if (this.#last?.source !== source) this.#last = { source, event: toEvent(source, revision) };
    return this.#last.event;
  }
}

function toEvent(event: StoreEvent, revision: number): V2Event | undefined {
  const { v2, kv } = event;
  if (v2 === undefined) return isValidPath(kv.key) ? fromV3Event(event, revision) : undefined;
  return v2.refresh ? undefined : fromRecord(event, v2, revision);
}

/** A change of one key that was made through the v3 API. */
function fromV3Event(event: StoreEvent, index: number): V2Event {
  const { type, kv, expired } = event;
  const before = event.previous();
  const previous = before === undefined ? {} : { previous: fileNode(before) };
  if (type === 'put') return { action: 'set', node: fileNode(kv), ...previous, index };
  return {
    action: expired ? 'expire' : 'delete',
    node: deletedFile(kv.key, before?.createRevision ?? 0, index),
    ...previous,
    index,
  };
}

function fromRecord(event: StoreEvent, record: V2Record, index: number): V2Event {
  const { dir: isDirectory, created, expiresAtMs, previousExpiresAtMs } = record;
  const action = record.action as V2Action;
  const path = toByteString(record.path);
  const hadDirectory = isDirectory && action !== 'set' && action !== 'create';
  const before = hadDirectory ? undefined : event.previous();
  let previous: V2Node | undefined;
  if (hadDirectory) previous = directoryNode(path, created);
  else if (before !== undefined) previous = fileNode(before);
  let node: V2Node;
  if (isDirectory) node = directoryNode(path, created, index);
  else if (event.type === 'put') node = fileNode(event.kv);
  else node = deletedFile(path, before?.createRevision ?? 0, index);
  return {
    action,
    node: withExpiry(node, expiresAtMs),
    ...(previous === undefined ? {} : { previous: withExpiry(previous, previousExpiresAtMs) }),
    index,
  };
}

/** The record from which the event can be reconstructed for watchers of the history. */
export function toRecord({ action, node, previous }: V2Event, refresh = false): V2Record {
  return {
    action,
    path: toBytes(node.path),
    dir: node.isDirectory,
    refresh,
    created: node.isDirectory ? node.createdIndex : 0,
    expiresAtMs: node.expiresAtMs ?? 0,
    previousExpiresAtMs: previous?.expiresAtMs ?? 0,
  };
}
