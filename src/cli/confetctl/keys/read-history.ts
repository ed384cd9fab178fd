import type { Client } from '../../../client/index.ts';
import { ConfetdError, codeOf, isInRange, isReservedKey, RESERVED } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import { type ChangesRequest, HistoryService, type KeyChange } from '../../../proto/generated/history.ts';
import { type EtcdReader, type SearchedChanges, searchChanges } from '../../../proto/index.ts';

export interface HistoryPage extends Omit<SearchedChanges, 'next'> {
  /** Whether there may be older changes. */
  readonly more: boolean;
}

/**
 * Reads the history page by page, up to `limit` changes that `selects` accepts; 0 means no limit. confetd's own keys are
 * left out, unless the request names their directory.
 */
export async function* readHistory(
  client: Client,
  clock: Clock,
  request: ChangesRequest,
  limit: number,
  selects?: (change: KeyChange) => boolean,
): AsyncGenerator<HistoryPage, void, undefined> {
  const range = { key: request.key.toString('latin1'), end: request.rangeEnd.toString('latin1') };
  const isFiltered = isInRange(RESERVED, range) && !isReservedKey(`${range.key}/`);
  let count = 0;
  for (let next = request.next; ;) {
    const remaining = limit && limit - count;
    const pageRequest = { ...request, next, limit: isFiltered || selects ? 0 : remaining };
    const page: SearchedChanges = await client
      .call(HistoryService.changes, pageRequest, 'read')
      .catch((error: unknown) => {
        if (codeOf(error) !== 'unimplemented') throw error;
        return searchChanges(etcdReader(client, clock), pageRequest);
      });
    const found = page.changes
      .filter(({ key }) => !(isFiltered && isReservedKey(key.toString('latin1'))))
      .filter(selects ?? (() => true));
    const changes = found.slice(0, remaining || undefined);
    next = page.next;
    yield { ...page, changes, more: next !== undefined || changes.length < found.length };
    count += changes.length;
    if (next === undefined || (limit > 0 && count >= limit)) return;
  }
}

function etcdReader(client: Client, clock: Clock): EtcdReader {
  return {
    clock,
    version: () => client.version(),
    range: (request) => client.range(request),
    watch: (request, { receive, fail }) =>
      client.watch(
        { ...request, prevKv: true },
        {
          events: async (response) => receive(response),
          progress: receive,
          lost: (reason) => fail(new ConfetdError('unavailable', reason)),
          ended: (end) =>
            end.kind === 'replaced'
              ? fail(new ConfetdError('unavailable', end.reason))
              : receive(end.response),
        },
      ),
  };
}
