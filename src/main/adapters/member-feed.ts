import type { EmbeddedFeed } from '../../backends/index.ts';
import { FROM_KEY_END, storeOrigin } from '../../lib/index.ts';
import type { Member } from '../../store/index.ts';
import { rangeQuery } from '../../store/mvcc/index.ts';

/** The part of a member that {@link memberFeed} needs. */
export type FeedMember = Pick<
  Member,
  | 'identity'
  | 'term'
  | 'leader'
  | 'isCorrupt'
  | 'stallCause'
  | 'nameOf'
  | 'grantedTtl'
  | 'caughtUp'
  | 'linearizable'
  | 'readApplied'
  | 'onHealthChange'
  | 'watch'
>;

/**
 * Returns the feed through which the renderer reads and watches the keys of this process's member. It reads the applied
 * state and needs no quorum.
 */
export function memberFeed(member: FeedMember): EmbeddedFeed {
  return {
    get origin() {
      return storeOrigin(member.identity.clusterId, member.term);
    },
    get leaderKnown() {
      return member.leader !== 0n;
    },
    get isCorrupt() {
      return member.isCorrupt;
    },
    get stallCause() {
      return member.stallCause;
    },
    onHealthChange: (listener) => member.onHealthChange(listener),
    nameOf: (id) => member.nameOf(id),
    grantedTtl: (lease) => member.grantedTtl(lease),
    // A member that has never caught up may have only part of the cluster's keys, and files rendered from them would be
    // incomplete. The caller retries while there is no leader.
    ready: () => (member.caughtUp ? Promise.resolve() : member.linearizable()),
    async newest() {
      await member.linearizable();
      return (await member.readApplied(REVISION_QUERY)).revision;
    },
    async page(range, revision, limit) {
      const query = rangeQuery(range, { revision, limit, skipCount: true });
      const result = await member.readApplied(query);
      return { revision: revision || result.revision, pairs: result.kvs, more: result.more };
    },
    // Watch the whole keyspace, so that revisions that change no key are delivered too.
    watch: (startRevision, sink) =>
      member.watch({ key: '', end: FROM_KEY_END, startRevision, noPut: false, noDelete: false }, sink),
  };
}

/** Any read returns the current revision, so this one reads an arbitrary key. */
const REVISION_QUERY = rangeQuery({ key: '\0', end: '' }, { skipCount: true });
