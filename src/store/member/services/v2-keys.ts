import { type ByteString, byteStringToUtf8, ConfetdError, toByteString } from '../../../lib/index.js';
import type { V2Request } from '../../../proto/generated/member.js';
import { ANONYMOUS } from '../../auth/index.js';
import type { Watcher } from '../../mvcc/index.js';
import type { V2ActionCounts, V2Event, V2Keys, V2Query, V2WatchSink, V2WatchSpec } from '../../v2/index.js';
import { EventTranslator, isValidPath, NodeWatcher, readNode } from '../../v2/index.js';
import type { Serving } from '../serving.js';

/** A member's keys, as etcd's v2 API shows them. */
export class MemberV2Keys implements V2Keys {
  readonly #parts: Serving;
  readonly #events = new EventTranslator();

  constructor(parts: Serving) {
    this.#parts = parts;
  }

  async get({ path, recursive, quorum }: V2Query): Promise<V2Event> {
    const { loop, alarms, store, v2Counts } = this.#parts;
    if (quorum) await loop.readIndex();
    alarms.refuseIfCorrupt();
    try {
      const event = await store.withReadView((view) => readNode(view, path, recursive));
      v2Counts.record('get', true);
      return event;
    } catch (error) {
      v2Counts.record('get', false);
      throw error;
    }
  }

  get counts(): V2ActionCounts {
    return this.#parts.v2Counts.counts;
  }

  async change(request: V2Request, author = ANONYMOUS): Promise<V2Event> {
    const { proposer } = this.#parts;
    checkPath(toByteString(request.path));
    return await proposer.propose({ $case: 'v2', value: request }, author);
  }

  watch(spec: V2WatchSpec, sink: V2WatchSink): Watcher {
    return new NodeWatcher(this.#parts.store, this.#events, spec, sink);
  }
}

function checkPath(path: ByteString): void {
  if (isValidPath(path)) return;
  throw new ConfetdError(
    'invalid_argument',
    `the key ${JSON.stringify(byteStringToUtf8(path))} must be UTF-8 and a clean path that begins with '/'`,
  );
}
