import { describe, expect, test } from 'vitest';
import { Mirror } from '../../../../src/backends/mirror.ts';
import type { KeyUpdate, Pair } from '../../../../src/backends/source.ts';
import { MirrorView } from '../../../../src/render/desired/keys/view.ts';
import { type KeyReader, LeaseGuard } from '../../../../src/render/key-loss/lease-guard.ts';

/** `expire` and `delete` come from a source that reports the author, `vanish` from one that doesn't. */
type Step = readonly [action: 'expire' | 'delete' | 'vanish' | 'put', atSeconds: number, ...keys: string[]];

/** `/s/a@1` is a key with lease 1, whose TTL is 10 s; `/s/a@1?` is one whose TTL isn't known. */
function pairOf(text: string, modRevision = 1): Pair {
  const [key = '', id] = text.split('@');
  const lease = id === undefined ? undefined : { id, ttlMs: id.endsWith('?') ? undefined : 10_000 };
  return { key, value: 'v', modRevision, ...(lease && { lease }) };
}

/** A file whose template calls `gets` for each lookup with a wildcard, `ls` for each with a trailing slash, or `getv`. */
function reader(lookups: string, dest = '/f', prefix = '', keepExpired = ['']): KeyReader {
  const view = new MirrorView(new Mirror(), { prefix, subtrees: [prefix] });
  for (const lookup of lookups.split(' ')) {
    if (lookup.includes('*')) view.glob(lookup);
    else if (lookup.endsWith('/')) view.ls(lookup);
    else view.get(lookup);
  }
  return { dest, prefix, keepExpired, dependencies: view.dependencies };
}

function run(keys: string, readers: readonly KeyReader[], steps: readonly Step[]): LeaseGuard {
  const guard = new LeaseGuard(() => readers);
  guard.load({ origin: 'c1', revision: 1, pairs: keys.split(' ').map((key) => pairOf(key)) });
  for (const [index, [action, atSeconds, ...names]] of steps.entries()) {
    const revision = index + 2;
    const changes = names.map(
      (key): KeyUpdate =>
        action === 'put'
          ? { type: 'put', pair: pairOf(key, revision) }
          : { type: 'delete', key, modRevision: revision },
    );
    const changedBy = { user: '', certificate: '', member: 'm1', isInternal: action === 'expire' };
    const origins = new Map(action === 'vanish' ? [] : [[revision, { changedBy, changedAt: 0 }]]);
    guard.apply({ revision, changes, origins, committedAtMs: undefined }, atSeconds * 1_000);
  }
  return guard;
}

const kept = ({ outages }: LeaseGuard): string =>
  [...new Set(outages.flatMap(({ pairs }) => pairs.map(({ key }) => key)))].join(' ');

const TWO = '/s/a@1 /s/b@2';
const THREE = `${TWO} /s/c@3`;
const BOTH: readonly Step[] = [
  ['expire', 0, '/s/a'],
  ['expire', 3, '/s/b'],
];

describe('the lease guard', () => {
  // biome-ignore format: one case per line
  test.each<[string, string, string, readonly Step[], string]>([
    ['all expire within one TTL', TWO, '/s/*', BOTH, '/s/a /s/b'],
    ['the template uses ls', TWO, '/s/', BOTH, '/s/a /s/b'],
    ['a key without a lease is left', `${TWO} /s/static`, '/s/*', BOTH, '/s/a /s/b'],
    ['they share a lease', '/s/a@1 /s/b@1', '/s/*', [['expire', 0, '/s/a', '/s/b']], '/s/a /s/b'],
    ['one has expired long before', THREE, '/s/*', [['expire', -60, '/s/c'], ...BOTH], '/s/a /s/b'],
    ['one was deleted just before', THREE, '/s/*', [['delete', 0, '/s/c'], ...BOTH], '/s/a /s/b'],
    ['another service is still there', `${TWO} /t/a@3`, '/*/*', BOTH, '/s/a /s/b'],
    ['each server is a directory', '/s/a/ip@1 /s/b/ip@2', '/s/*/ip', [['expire', 0, '/s/a/ip'], ['expire', 1, '/s/b/ip']], '/s/a/ip /s/b/ip'],
    ['the source hides the cause', TWO, '/s/*', [['vanish', 0, '/s/a'], ['vanish', 3, '/s/b']], '/s/b'],
    ['the source hides the TTL', '/s/a@1? /s/b@2?', '/s/*', [['vanish', 0, '/s/a'], ['vanish', 50, '/s/b']], '/s/b'],
    ['an unrelated key is put afterwards', TWO, '/s/*', [...BOTH, ['put', 9, '/s/note', '/st/a@4']], '/s/a /s/b'],
    ['a leased key that the template does not read arrives', TWO, '/s/*', [...BOTH, ['put', 9, '/s/meta/beat@3']], '/s/a /s/b'],
    ['only a key that the template does not read returns', `${TWO} /s/meta/beat@3`, '/s/*', [['expire', 0, '/s/meta/beat'], ...BOTH, ['put', 9, '/s/meta/beat@4']], '/s/a /s/b'],

    ['one is left', THREE, '/s/*', BOTH, ''],
    ['there was only one', '/s/a@1', '/s/*', [['expire', 0, '/s/a']], ''],
    ['they expire further apart', TWO, '/s/*', [['expire', 0, '/s/a'], ['expire', 11, '/s/b']], ''],
    ['the last one is deleted', THREE, '/s/*', [...BOTH, ['delete', 4, '/s/c']], ''],
    ['all but one are deleted', TWO, '/s/*', [['delete', 0, '/s/a'], ['expire', 1, '/s/b']], ''],
    ['one revision deletes keys of two leases', TWO, '/s/*', [['vanish', 0, '/s/a', '/s/b']], ''],
    ['they have no leases', '/s/a /s/b', '/s/*', [['vanish', 0, '/s/a'], ['vanish', 1, '/s/b']], ''],
    ['the template reads them by name', TWO, '/s/a /s/b', BOTH, ''],
    ['the template lists other keys there', TWO, '/s/x*', BOTH, ''],
    ['one server with two keys dies', '/s/a/ip@1 /s/a/port@1 /s/b/ip@2', '/s/ /s/a/*', [['expire', 0, '/s/a/ip', '/s/a/port']], ''],
    ['one host with two services dies', '/h/a/s/x/1@1 /h/a/s/y/1@1 /h/b/s/x/1@2', '/h/*/s/*/*', [['expire', 0, '/h/a/s/x/1', '/h/a/s/y/1']], ''],
    ['one has returned in between', TWO, '/s/*', [['expire', 0, '/s/a'], ['put', 1, '/s/a@3'], ['expire', 2, '/s/b']], ''],
    ['one returns', TWO, '/s/*', [...BOTH, ['put', 9, '/s/a@3']], ''],
    ['one returns without a lease', TWO, '/s/*', [...BOTH, ['put', 9, '/s/a']], ''],
    ['a new one arrives', TWO, '/s/*', [...BOTH, ['put', 9, '/s/z@3']], ''],
    ['templates never see them', '/s/../a@1 /t/../a@2', '/', [['expire', 0, '/s/../a'], ['expire', 1, '/t/../a']], ''],
  ])('if %s', (_if, keys, lookups, steps, expected) => {
    expect(kept(run(keys, [reader(lookups)], steps))).toBe(expected);
  });

  // biome-ignore format: one case per line
  test.each<[string, string[], string, readonly Step[], string]>([
    ['nothing', [], TWO, BOTH, ''],
    ['their directory', ['/t', '/s'], TWO, BOTH, '/s/a /s/b'],
    ['another directory', ['/t', '/ss'], TWO, BOTH, ''],
    ['one of the keys', ['/s/a'], TWO, BOTH, ''],
    ['a directory whose keys share a lease', ['/s'], '/s/a@1 /s/b@1', [['expire', 0, '/s/a', '/s/b']], '/s/a /s/b'],
    ['one of two directories that expire', ['/s'], `${TWO} /t/a@3 /t/b@4`, [...BOTH, ['expire', 4, '/t/a'], ['expire', 4, '/t/b']], '/s/a /s/b'],
    ['a directory with only one of the keys', ['/s'], '/s/a@1 /t/a@2', [['expire', 0, '/s/a'], ['expire', 1, '/t/a']], ''],
  ])('if keep_expired names %s', (_names, keepExpired, keys, steps, expected) => {
    expect(kept(run(keys, [reader('/*/*', '/f', '', keepExpired)], steps))).toBe(expected);
  });

  test('guards only the files that list the directory, each until it is accepted', () => {
    const readers = [reader('/s/*', '/f'), reader('/*', '/prefixed', '/s'), reader('/t/*', '/other')];
    const guard = run(TWO, readers, BOTH);
    expect(guard.outages).toMatchObject([{ directory: '/s', dests: new Set(['/f', '/prefixed']) }]);
    guard.release((dest) => dest === '/f');
    expect(guard.outages[0]?.dests).toEqual(new Set(['/prefixed']));
    guard.release((dest) => dest === '/prefixed');
    expect(guard.outages).toEqual([]);
  });

  test('ends an outage only for the files that the new key affects', () => {
    const guard = run(
      TWO,
      [reader('/s/*', '/f'), reader('/s/', '/g')],
      [...BOTH, ['put', 9, '/s/meta/beat@3']],
    );
    expect(guard.outages).toMatchObject([{ dests: new Set(['/f']) }]);
  });

  test.each([
    ['still lacks the keys', 'c1', '/t/a@1', '/s/a /s/b'],
    ['has one of them', 'c1', '/s/a@5', ''],
    ['is of another store', 'c2', '/t/a@1', ''],
  ])('after a snapshot that %s', (_that, origin, key, expected) => {
    const guard = new LeaseGuard(() => [reader('/s/*')], run(TWO, [reader('/s/*')], BOTH).outages);
    guard.load({ origin, revision: 9, pairs: [pairOf(key)] });
    expect(kept(guard)).toBe(expected);
  });

  test('keeps the last 1,000 keys of a large directory', () => {
    const keys = Array.from({ length: 1_500 }, (_, index) => `/s/${index}`);
    const steps = keys.map((key): Step => ['expire', 0, key]);
    const guard = run(keys.map((key) => `${key}@${key}`).join(' '), [reader('/s/*')], steps);
    expect(kept(guard)).toBe(keys.slice(500).join(' '));
  });
});
