import type { Resource } from '../../confdir/index.js';
import { type Probe, probeKey } from '../../service/index.js';

export interface ProbedFile {
  readonly resource: Resource;
  readonly isRemoved: boolean;
}

/**
 * The probes that judge a change. A file with a probe is judged by that one alone, so that a site that is down doesn't hold
 * up the others. Any other file, such as the main one, may break every site. It gets the service's own probe, and those
 * of the `others` of its reload group. So does a removed file, whose own site is gone.
 */
export function selectProbes(files: readonly ProbedFile[], others: () => readonly Probe[]): readonly Probe[] {
  const shared = files.find(({ resource, isRemoved }) => isRemoved || resource.probe === undefined);
  const probes = [
    ...files.map(({ resource, isRemoved }) => (isRemoved ? undefined : resource.probe)),
    ...(shared === undefined ? [] : [shared.resource.service?.probe, ...others()]),
  ].filter((probe) => probe !== undefined);
  return [...new Map(probes.map((probe) => [probeKey(probe), probe])).values()];
}
