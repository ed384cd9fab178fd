/** Checks certificates and keys that a service reads from separate files, before any of them is replaced. */

import type { Clock } from '../../../lib/io/index.ts';
import type { KeyPair, Services } from '../../../services/index.ts';
import type { Resource } from '../../confdir/index.ts';
import {
  type Attributes,
  type FileNow,
  isPem,
  type RenderFiles,
  tryReadDestination,
} from '../../disk/index.ts';
import type { PairProblem } from '../../model/index.ts';
import type { Pem } from './pem.ts';
import { keyProblem } from './problems.ts';

/** A file of the service as it is about to be. Without content, it is removed. */
export interface ProposedVersion {
  readonly resource: Resource;
  readonly content: Buffer | undefined;
  /** Undefined if they aren't known. */
  readonly attributes: Attributes | undefined;
}

export interface PairDeps {
  readonly services: Services;
  readonly clock: Clock;
  readonly files: RenderFiles;
  readonly parse: (path: string, content: Buffer) => Promise<Pem>;
}

export interface PairVerdict {
  /** By destination, the files that have to stay as they are. */
  readonly problems: ReadonlyMap<string, PairProblem>;
  /** The destinations that may only be replaced together. */
  readonly together: readonly (readonly [string, string])[];
}

/** `unknown`: the file exists, or may, but isn't in PEM format or can't be read. */
export type Half = Pem | 'missing' | 'unknown';

/** Whether a change of one service has to be checked. This is cheap. */
export function mayHavePairs(changed: readonly Pick<ProposedVersion, 'resource' | 'content'>[]): boolean {
  return changed.some(({ resource, content }) => resource.service?.driver !== undefined && isPem(content));
}

/** `changed` are all files of one service that change, including those of its configuration. Never rejects. */
export async function checkPairs(changed: readonly ProposedVersion[], deps: PairDeps): Promise<PairVerdict> {
  const { services, clock, files, parse } = deps;
  const spec = changed[0]?.resource.service;
  const contents = changed.map(({ resource, content }) => ({ dest: resource.dest, after: content }));
  const pairs = (spec && (await services(spec).configuration?.keyPairs(contents))) ?? [];
  const byDest = new Map(changed.map((version) => [version.resource.dest, version]));
  const halfOf = async (path: string, content: Buffer | undefined): Promise<Half> => {
    if (content === undefined) return 'missing';
    return isPem(content) ? parse(path, content) : 'unknown';
  };

  const [before, after] = [new Map<string, Half>(), new Map<string, Half>()];
  const unreadable = new Map<string, PairProblem>();
  const inPlace = new Map<string, FileNow | undefined>();
  for (const { certificate, key, reader } of pairs) {
    await clock.yield();
    for (const path of [certificate, key].filter((one) => one !== undefined)) {
      const version = byDest.get(path);
      if (!inPlace.has(path)) {
        const file = await tryReadDestination(path, files);
        const isUnreadable = file === undefined && (await files.version(path).catch(() => '')) !== 'missing';
        inPlace.set(path, file);
        before.set(path, isUnreadable ? 'unknown' : await halfOf(path, file?.content));
        if (version !== undefined) after.set(path, await halfOf(path, version.content));
      }
      if (reader === undefined || version?.attributes === undefined || !isPem(version.content)) continue;
      const {
        mode,
        uid = files.isRoot ? 0 : undefined,
        gid = files.isRoot ? 0 : undefined,
      } = version.attributes;
      if (cannotRead(reader, { mode, uid, gid }, inPlace.get(path)))
        unreadable.set(path, { kind: 'unreadable', user: reader.name });
    }
  }
  return judgePairs(pairs, before, after, unreadable);
}

/**
 * Finds the changes in `after` that would leave a pair unusable, in addition to those that are `refused` already. Of two
 * halves that don't match, one that works with the other's old version is let through. This function is pure.
 */
function judgePairs(
  pairs: readonly KeyPair[],
  before: ReadonlyMap<string, Half>,
  after: ReadonlyMap<string, Half>,
  refused: PairVerdict['problems'],
): PairVerdict {
  const problems = new Map(refused);
  const separate = pairs.flatMap(({ certificate, key, isReadLate = false }) =>
    certificate === undefined || key === undefined || certificate === key
      ? []
      : { certificate, key, isReadLate },
  );
  const isChanging = (path: string): boolean => after.has(path) && !problems.has(path);
  const old = (path: string): Half => before.get(path) ?? 'unknown';
  const next = (path: string): Half => (isChanging(path) && after.get(path)) || old(path);
  // A file may be part of several pairs, as when two certificates share a key. If one pair keeps its old version,
  // another pair may no longer match, so all are judged again until no further file has to stay.
  for (let count = -1; count !== problems.size;) {
    count = problems.size;
    for (const { certificate, key, isReadLate } of separate) {
      const problemOf = (chain: Half, secret: Half) => pairProblem(certificate, chain, secret, isReadLate);
      const problem = problemOf(next(certificate), next(key));
      if (problem === undefined) continue;
      const works = (chain: Half, secret: Half): boolean =>
        typeof chain !== 'string' && typeof secret !== 'string' && problemOf(chain, secret) === undefined;
      const isCertificateGood = works(next(certificate), old(key));
      const isKeyGood = !isCertificateGood && works(old(certificate), next(key));
      if (isChanging(certificate) && !isCertificateGood)
        problems.set(certificate, { ...problem, other: key });
      // If the key is being removed, only the certificate has a problem.
      if (isChanging(key) && !isKeyGood && problem.kind !== 'missing')
        problems.set(key, { ...problem, other: certificate });
    }
  }
  const together = separate.filter(({ certificate, key }) => isChanging(certificate) && isChanging(key));
  return { problems, together: together.map(({ certificate, key }) => [certificate, key]) };
}

function pairProblem(path: string, chain: Half, key: Half, isReadLate: boolean): PairProblem | undefined {
  if (typeof chain === 'string' || key === 'unknown') return undefined;
  if (key !== 'missing') return keyProblem(chain, key);
  // The service's own check misses only a file that is read for each handshake. A path with variables also matches the
  // certificate of an authority in that directory, which needs no key.
  const [first] = chain.certificates;
  const isNamedAfterHost = first?.names.some((name) => name.includes('.') && path.includes(name));
  const needsKey = isReadLate && (first?.isAuthority === false || isNamedAfterHost === true);
  return needsKey ? { kind: 'missing' } : undefined;
}

/** With an ACL, the group's bits are its mask. A file that has such bits, and keeps its attributes, may have one. */
function cannotRead(
  reader: NonNullable<KeyPair['reader']>,
  { mode, uid, gid }: Attributes,
  inPlace: FileNow | undefined,
): boolean {
  if (reader.uid === 0 || uid === undefined || gid === undefined) return false;
  if (uid === reader.uid) return (mode & 0o400) === 0;
  if (reader.groups.includes(gid)) return (mode & 0o040) === 0;
  const mayHaveAcl = (mode & 0o040) !== 0 && inPlace?.mode === mode && inPlace.gid === gid;
  return (mode & 0o004) === 0 && !mayHaveAcl;
}
