import { type ByteString, toByteString } from '../../../lib/index.ts';
import type { V2Record } from '../../../proto/generated/store.ts';
import type { StoreEvent } from '../types.ts';

/** An event that is created only when a watcher needs it. */
export interface EventSource {
  readonly type: StoreEvent['type'];
  readonly key: ByteString;
  readonly v2?: V2Record | undefined;
  load(): StoreEvent;
}

/** How watchers see the store's events: by key (v3) or by path (v2). */
export interface EventView {
  /** Whether an event from history is visible. `first` is the first event of its revision. */
  isVisible(event: EventSource, first: EventSource): boolean;
  /** The key by which the watchers of an event are found. */
  watchKey(event: EventSource): ByteString;
  /** Whether the event also concerns the watchers of everything below its key. */
  affectsSubtree(event: EventSource): boolean;
}

/**
 * Each changed key is an event. A revision of the v2 API that changed no key is the deletion of the empty key, which
 * only watchers of everything from the empty key on see.
 */
export const KEYS: EventView = {
  isVisible: () => true,
  watchKey: ({ key }) => key,
  affectsSubtree: () => false,
};

/**
 * A revision that was created through the v2 API is one event, at one path. In other revisions each key is an event.
 */
export const PATHS: EventView = {
  isVisible: (event, first) => event === first || first.v2 === undefined,
  watchKey: ({ key, v2 }) => `${v2 === undefined ? key : toByteString(v2.path)}/`,
  affectsSubtree: ({ v2 }) => v2?.dir === true && (v2.action === 'delete' || v2.action === 'expire'),
};
