import type { ByteString } from '../../lib/index.ts';
import { StoredEvent_Previous, type V2Record } from '../../proto/generated/store.ts';
import { deletedKeyValue, type EventRecord } from './events.ts';
import type { KeyValue, Origin, StoreEvent } from './types.ts';

/** An event as it happens. */
export interface LiveEvent extends StoreEvent {
  readonly key: ByteString;
  /** The rows that the revision has added to the key's history. */
  readonly stored: StoredEvent_Previous;
  readonly record: EventRecord;
  v2?: V2Record | undefined;
  origin?: Origin | undefined;
  /** The key was changed again in the same revision, so this event is skipped. */
  replaced?: boolean;
  load(): StoreEvent;
}

/** An event with its current and previous values in memory. */
export class LoadedEvent implements LiveEvent {
  readonly type: StoreEvent['type'];
  readonly kv: KeyValue;
  readonly expired: boolean;
  v2: V2Record | undefined = undefined;
  origin: Origin | undefined = undefined;
  replaced = false;
  readonly stored: StoredEvent_Previous;
  readonly #previous: KeyValue | undefined;

  constructor(
    type: StoreEvent['type'],
    kv: KeyValue,
    previous: KeyValue | undefined,
    stored: StoredEvent_Previous,
    expired = false,
  ) {
    this.stored = stored;
    this.type = type;
    this.kv = kv;
    this.expired = expired;
    this.#previous = previous;
  }

  previous(): KeyValue | undefined {
    return this.#previous;
  }

  get key(): ByteString {
    return this.kv.key;
  }

  load(): StoreEvent {
    return this;
  }

  get record(): EventRecord {
    const { type, kv, expired } = this;
    return { type, key: kv.key, previous: this.stored, expired };
  }
}

/** What the events of the keys that one operation has deleted have in common. */
export interface Deletion {
  readonly revision: number;
  readonly expired: boolean;
  /** Reads the pair that a key had before the revision. */
  previous(key: ByteString): KeyValue | undefined;
}

/**
 * The deletion of a key whose previous value is read from the history, once the entry has ended. An entry may have
 * millions of these events, so each has only two fields.
 */
export class DeletionEvent implements LiveEvent {
  readonly key: ByteString;
  readonly #deletion: Deletion;

  constructor(key: ByteString, deletion: Deletion) {
    this.key = key;
    this.#deletion = deletion;
  }

  get type(): 'delete' {
    return 'delete';
  }

  get kv(): KeyValue {
    return deletedKeyValue(this.key, this.#deletion.revision);
  }

  get expired(): boolean {
    return this.#deletion.expired;
  }

  get stored(): StoredEvent_Previous {
    return StoredEvent_Previous.VERSION_AND_RUN;
  }

  get record(): EventRecord {
    const { type, key, expired } = this;
    return { type, key, previous: this.stored, expired };
  }

  previous(): KeyValue | undefined {
    return this.#deletion.previous(this.key);
  }

  load(): StoreEvent {
    return this;
  }
}
