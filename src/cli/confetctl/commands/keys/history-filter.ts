// `history --since`, `--rev` and `--author`. The server only narrows down the revisions, and each change is tested here.

import type { Client } from '../../../../client/index.ts';
import type { Clock } from '../../../../lib/io/index.ts';
import { authorName, authorText, type NamedAuthor } from '../../../../lib/text/index.ts';
import type { ChangeOrigin, KeyChange, TimePosition } from '../../../../proto/generated/history.ts';
import { hexId } from '../../../output/columns.ts';
import { badArguments } from '../../invocation/command.ts';
import type { Moment } from '../../invocation/moment.ts';
import { findTime, type Readable, refuseFuture } from '../../keys/find-time.ts';

/** Both ends are included. */
export interface HistoryQuery {
  /** 0 for the beginning of the history. */
  readonly since: Moment;
  /** 0 for the newest revision. */
  readonly until: Moment;
  /** Empty for all authors. */
  readonly author: string;
}

export interface HistoryFilter {
  /** The revisions to read, as in `ChangesRequest`. */
  readonly revisions: { readonly since: number; readonly revision: number };
  /** Undefined if every change of those revisions is wanted. */
  readonly selects: ((change: KeyChange) => boolean) | undefined;
  /** Set if a time of the query may lie before the history. */
  readonly beginning: Pick<TimePosition, 'oldestRevision' | 'oldestTimeMs'> | undefined;
  /** The authors of the changes that were left out only for their author. */
  readonly otherAuthors: ReadonlySet<string>;
}

export const UNKNOWN_AUTHOR = 'unknown author';

/** @throws if the query has a time or an author, and the server can't search for those. */
export async function historyFilter(
  client: Client,
  clock: Clock,
  keys: Readable,
  { since, until, author }: HistoryQuery,
): Promise<HistoryFilter> {
  const [firstMs, lastMs] = [
    typeof since === 'number' ? undefined : since.firstMs,
    typeof until === 'number' ? undefined : until.lastMs,
  ];
  if ((firstMs ?? -Infinity) > (lastMs ?? Infinity) || (revisionOf(until) || Infinity) < revisionOf(since))
    throw badArguments('--since is after --rev, which names the newest change to show');
  const start = firstMs === undefined ? undefined : await findTime(client, keys, firstMs - 1);
  const end = lastMs === undefined ? undefined : await findTime(client, keys, lastMs);
  if (typeof since !== 'number') refuseFuture(since, start?.isAfterAll === true, clock);
  // With etcd, no author would ever match.
  if (author !== '' && (start ?? end) === undefined) await findTime(client, keys, 0);

  const otherAuthors = new Set<string>();
  const selects = ({ origin }: KeyChange): boolean => {
    // A change without a time is among the revisions that are read only if it may belong there.
    if (origin && (origin.timeMs < (firstMs ?? -Infinity) || origin.timeMs > (lastMs ?? Infinity)))
      return false;
    const named = origin && namedAuthor(origin);
    if (author === '' || (named && namesOf(named).includes(author))) return true;
    otherAuthors.add(named ? authorText(named) : UNKNOWN_AUTHOR);
    return false;
  };
  return {
    revisions: {
      since: start?.lastBefore ?? Math.max(0, revisionOf(since) - 1),
      revision: end === undefined ? revisionOf(until) : end.firstAfter - 1,
    },
    selects: (start ?? end) === undefined && author === '' ? undefined : selects,
    beginning: [start, end].find((position) => position?.lastBefore === 0),
    otherAuthors,
  };
}

function revisionOf(moment: Moment): number {
  return typeof moment === 'number' ? moment : 0;
}

export function namedAuthor(origin: ChangeOrigin): NamedAuthor {
  return {
    ...origin,
    isInternal: origin.byMember,
    member: origin.memberName || `member ${hexId(origin.member)}`,
  };
}

/** An author matches as the history shows it, as a hook gets it, and by its bare name. */
function namesOf(author: NamedAuthor): readonly (string | undefined)[] {
  const { isInternal, member, user, certificate, account } = author;
  return [authorText(author), authorName(author), isInternal ? member : user || certificate || account];
}
