import { type ByteString, byteStringToUtf8, ConfetdError, toByteString } from '../../../lib/index.ts';
import type { V2Request } from '../../../proto/generated/member.ts';
import { ANONYMOUS } from '../../auth/index.ts';
import type { Store, Watcher } from '../../mvcc/index.ts';
import {
  EventTranslator,
  isValidPath,
  NodeWatcher,
  readNode,
  type V2ActionCounts,
  type V2Event,
  type V2Keys,
  type V2Query,
  type V2Stats,
  type V2WatchSink,
  type V2WatchSpec,
} from '../../v2/index.ts';
import type { Alarms } from '../apply/alarms.ts';
import type { Proposer } from '../consensus/proposer.ts';
import type { RaftLoop } from '../consensus/raft-loop.ts';

export interface MemberV2KeysDeps {
  readonly store: Store;
  readonly alarms: Pick<Alarms, 'rejectIfCorrupt'>;
  readonly v2Stats: V2Stats;
  readonly loop: Pick<RaftLoop, 'readIndex'>;
  readonly proposer: Pick<Proposer, 'propose'>;
}

/** A member's keys, as etcd's v2 API shows them. */
export class MemberV2Keys implements V2Keys {
  readonly #deps: MemberV2KeysDeps;
  readonly #events = new EventTranslator();

  constructor(deps: MemberV2KeysDeps) {
    this.#deps = deps;
  }

  async get({ path, recursive, quorum }: V2Query): Promise<V2Event> {
    const { loop, alarms, store, v2Stats } = this.#deps;
    if (quorum) await loop.readIndex();
    alarms.rejectIfCorrupt();
    try {
      const event = await store.withReadView((view) => readNode(view, path, recursive));
      v2Stats.record('get', true);
      return event;
    } catch (error) {
      v2Stats.record('get', false);
      throw error;
    }
  }

  get counts(): V2ActionCounts {
    return this.#deps.v2Stats.counts;
  }

  async change(request: V2Request, principal = ANONYMOUS): Promise<V2Event> {
    const { proposer } = this.#deps;
    checkPath(toByteString(request.path));
    return await proposer.propose({ $case: 'v2', value: request }, principal);
  }

  watch(spec: V2WatchSpec, sink: V2WatchSink): Watcher {
    return new NodeWatcher(this.#deps.store, this.#events, spec, sink);
  }
}

function checkPath(path: ByteString): void {
  if (isValidPath(path)) return;
  throw new ConfetdError(
    'invalid_argument',
    `the key ${JSON.stringify(byteStringToUtf8(path))} must be UTF-8 and a clean path that begins with '/'`,
  );
}
