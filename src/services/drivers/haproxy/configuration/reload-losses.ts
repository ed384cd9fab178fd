import { argumentOf } from '../../../../lib/syntax/index.ts';
import type { ServiceWarning } from '../../../types.ts';
import { HASH_ALGORITHMS } from './allowlist.ts';
import type { HaproxyConfiguration } from './configuration.ts';
import { type DeclaredBackend, declaredBackends, declaredServers, settingOf } from './declared-servers.ts';
import { findDirectives } from './document.ts';

type Versions = Pick<HaproxyConfiguration, 'before' | 'after'>;

/** Warns about what HAProxy loses at the reload for a change, and doesn't mention itself. */
export function findReloadLosses(configuration: Versions): readonly ServiceWarning[] {
  return [...findHashingByPosition(configuration), ...findAcme(configuration)];
}

/** Warns when a backend begins to hash by position, and whenever a change moves one of its servers. */
function findHashingByPosition({ before, after }: Versions): readonly ServiceWarning[] {
  if (findDirectives(after, ['hash-type']).length === 0) return [];
  const previous = new Map(declaredBackends(before).map((backend) => [backend.name, backend]));
  return declaredBackends(after).flatMap((backend) => {
    const old = hashedPositions(previous.get(backend.name));
    const next = [...hashedPositions(backend)];
    const isAffected = next.some(
      ([name, position]) => old.size === 0 || (old.get(name) ?? position) !== position,
    );
    if (!isAffected) return [];
    const text = `backend '${backend.name}' hashes its servers by their position, so adding or removing one can send most clients to another server: give each server "hash-key addr-port" (from HAProxy 3.0 on) or a fixed "id"`;
    return { text, path: undefined, fingerprint: `positions ${backend.name} ${next.join()}` };
  });
}

/** By name, the positions of the servers that consistent hashing identifies by nothing else. */
function hashedPositions(backend: DeclaredBackend | undefined): ReadonlyMap<string, number> {
  if (backend === undefined || settingOf(backend, 'hash-type')?.words[1] !== 'consistent') return new Map();
  const [algorithm = ''] = settingOf(backend, 'balance')?.words[1]?.split('(') ?? [];
  if (!HASH_ALGORITHMS.includes(algorithm)) return new Map();
  const numbered = [...declaredServers(backend)].filter(
    ({ words, isSlot }) => !isSlot && !words.includes('id'),
  );
  return new Map(
    numbered.flatMap(({ name, words }, position) =>
      (argumentOf(words, 'hash-key') ?? 'id').startsWith('id') ? [[name, position] as const] : [],
    ),
  );
}

function findAcme({ after }: Versions): readonly ServiceWarning[] {
  if (!after.some(({ document }) => document.sections.some(({ kind }) => kind === 'acme'))) return [];
  const text =
    'a reload discards the certificates that its ACME client has only in memory, and orders them again: save them with "dump ssl cert" after each renewal, or use another ACME client';
  return [{ text, path: undefined, fingerprint: 'acme' }];
}
