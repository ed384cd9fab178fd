import { expect, onTestFinished, test, vi } from 'vitest';
import { ALL_KEYS } from '../../../src/lib/index.ts';
import { fetchChangesSince, fetchTransaction, RecentChanges } from '../../../src/ui/recent-changes.ts';

interface Request {
  readonly key: string;
  readonly limit: number;
  readonly revision: number;
  readonly since?: number;
  readonly next?: { readonly revision: number };
}

/** A store in which `/web` has changed at these revisions. `searched` gets each request's range of revisions. */
function serve(revisions: number[], current: number) {
  const store = { revisions, current, searched: [] as string[] };
  vi.stubGlobal('fetch', async (_url: string, { body }: { readonly body: string }) => {
    const { key, limit, revision, since = 0, next } = JSON.parse(body) as Request;
    const upTo = next?.revision ?? (revision || store.current);
    const hasKeys = atob(key) !== ALL_KEYS.key;
    store.searched.push(`${hasKeys ? 'web' : 'empty'} ${since}-${upTo}`);
    const found = revisions.filter((at) => hasKeys && at > since && at <= upTo).toReversed();
    return Response.json({
      header: { revision: store.current },
      changes: found.slice(0, limit).map((at) => ({ key: btoa('/web'), revision: at })),
      next: found.length > limit ? { revision: found[limit] } : undefined,
    });
  });
  onTestFinished(() => void vi.unstubAllGlobals());
  return store;
}

test('a refresh searches only the revisions since the last one, whether or not that found changes', async () => {
  const store = serve([], 500);
  const recent = new RecentChanges([ALL_KEYS]);
  await recent.read(Number.POSITIVE_INFINITY);
  store.revisions.push(510);
  store.current = 520;
  await recent.read(1);
  store.current = 530;
  await recent.read(1);
  expect(store.searched.slice(2)).toEqual(['web 500-520', 'empty 500-520', 'web 520-530', 'empty 520-530']);
  expect(recent.list.map(({ revision }) => revision)).toEqual([510]);
});

test('an empty range is searched only as far back as the list reaches', async () => {
  const store = serve(
    Array.from({ length: 100 }, (_, at) => 401 + at),
    500,
  );
  const recent = new RecentChanges([ALL_KEYS]);
  await recent.read(Number.POSITIVE_INFINITY);
  await recent.readOlder();
  expect(store.searched).toEqual(['web 0-500', 'empty 470-500', 'web 0-470', 'empty 440-470']);
  expect(recent.list).toHaveLength(60);
});

test('a transaction, and the changes since a revision, are searched no further back', async () => {
  const store = serve([100, 200, 300], 500);
  expect(await fetchTransaction([ALL_KEYS], 200)).toMatchObject([{ revision: 200 }]);
  expect(await fetchChangesSince([ALL_KEYS], 200)).toMatchObject({ changes: [{ revision: 300 }] });
  expect(store.searched).toEqual(['web 199-200', 'empty 199-200', 'web 200-500', 'empty 200-500']);
});
