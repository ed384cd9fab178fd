import { groupBy } from '../../lib/index.ts';
import { checkPairs, mayHavePairs, PemParser } from '../desired/index.ts';
import type { CheckResult } from '../reconcile/index.ts';
import type { RenderDeps } from '../wiring.ts';
import { type CheckRequest, type ProposedFile, withOwners } from './checks.ts';

/** Returns a failure for each certificate or key that the daemon would refuse because of its other half. */
export async function checkKeyPairs(
  deps: Pick<RenderDeps, 'accounts' | 'clock' | 'files' | 'services'>,
  { files, isChecked }: Pick<CheckRequest, 'files' | 'isChecked'>,
): Promise<ReadonlyMap<string, CheckResult>> {
  const byService = groupBy(files, ({ resource }) => resource.service?.id);
  const parser = new PemParser(deps.clock);
  const checks = new Map<string, CheckResult>();
  for (const ofService of byService.values()) {
    const checked = ofService.filter(isChecked);
    if (!mayHavePairs(checked)) continue;
    const owned = await withOwners(ofService, deps.accounts);
    const versions = ofService.map(({ resource, content }, index) => {
      // What a resource leaves open is taken from the file in place, which may be on another host.
      const { mode, uid, gid } = owned[index] ?? {};
      const isKnown = mode !== undefined && uid !== undefined && gid !== undefined;
      return { resource, content, attributes: isKnown ? { mode, uid, gid } : undefined };
    });
    const { problems } = await checkPairs(versions, {
      ...deps,
      parse: (_path, content) => parser.parse(content),
    });
    for (const { dest } of checked.map(({ resource }) => resource)) {
      const problem = problems.get(dest);
      if (problem === undefined) continue;
      // The caller may not be allowed to know the other file.
      checks.set(dest, {
        result: 'failed',
        dest,
        reason: { code: 'KeyUnusable', ...problem, other: undefined },
      });
    }
  }
  return checks;
}

/** Returns those of the `lagging` certificates and keys that form a usable pair with one of the `changed` files. */
export async function findOtherHalves(
  deps: Pick<RenderDeps, 'clock' | 'files' | 'services'>,
  changed: readonly ProposedFile[],
  lagging: readonly ProposedFile[],
): Promise<readonly ProposedFile[]> {
  const candidates = lagging.filter((file) => mayHavePairs([file]));
  const changedDests = new Set(changed.map(({ resource }) => resource.dest));
  const parser = new PemParser(deps.clock);
  const paired = new Set<string>();
  for (const id of new Set(candidates.map(({ resource }) => resource.service?.id))) {
    const versions = [...changed, ...candidates]
      .filter(({ resource }) => resource.service?.id === id)
      .map(({ resource, content }) => ({ resource, content, attributes: undefined }));
    const { together } = await checkPairs(versions, {
      ...deps,
      parse: (_path, content) => parser.parse(content),
    });
    for (const [certificate, key] of together)
      if (changedDests.has(certificate) || changedDests.has(key)) paired.add(certificate).add(key);
  }
  return candidates.filter(({ resource }) => paired.has(resource.dest));
}
