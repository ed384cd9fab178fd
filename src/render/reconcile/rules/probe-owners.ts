/**
 * Decides which probes judge a change, and which files their results concern.
 *
 * A file *owns* the probe of its resource, or else that of its service. A file with a probe of its own resource is judged
 * by that one alone, so that a site that is down doesn't hold up the others. Any other file, such as the main one, may
 * break every site, so it also *borrows* their probes. So does a removed file, whose own site is gone. A borrowed probe
 * counts only if it has passed before the change, because otherwise its result says nothing about the borrower.
 */

import { type Probe, type ProbeBaseline, probeKey } from '../../../services/index.ts';
import type { Resource } from '../../confdir/index.ts';
import type { ProbeWarning } from '../../model/index.ts';

export interface ProbedFile {
  readonly resource: Resource;
  readonly isRemoved: boolean;
}

export function ownProbe(file: ProbedFile): Probe | undefined {
  return borrows(file) ? file.resource.service?.probe : file.resource.probe;
}

/** `others` returns the probes of the group's resources. `before` has the results from before the change. */
export function selectProbes(
  files: readonly ProbedFile[],
  others: () => readonly Probe[],
  before: ProbeBaseline | 'not yet run',
): readonly Probe[] {
  const counts = (probe: Probe): boolean =>
    before === 'not yet run' || before.get(probeKey(probe)) === 'passed';
  const borrowed = files.some(borrows) ? others().filter(counts) : [];
  // The files of a service usually share one probe.
  const probes = new Set([...files.flatMap((file) => ownProbe(file) ?? []), ...borrowed]);
  return [...new Map([...probes].map((probe) => [probeKey(probe), probe])).values()];
}

/** The one of a reload's `warnings` that concerns a file, if any does. */
export function probeWarningOf(
  file: ProbedFile,
  warnings: ReadonlyMap<string, string> | undefined,
  before: ProbeBaseline,
): ProbeWarning | undefined {
  if (warnings === undefined) return undefined;
  const own = ownProbe(file);
  const borrowed = borrows(file) ? [...warnings.keys()].filter((key) => before.get(key) === 'passed') : [];
  for (const probe of [...(own === undefined ? [] : [probeKey(own)]), ...borrowed]) {
    const text = warnings.get(probe);
    if (text !== undefined) return { probe, text };
  }
  return undefined;
}

/** The destinations of the files that own a probe which has failed. They are the likely causes of the failure. */
export function ownersOf(
  key: string | undefined,
  files: readonly { readonly resource: Resource }[],
): readonly string[] {
  return files.flatMap(({ resource: { probe, dest } }) => (probe && probeKey(probe) === key ? dest : []));
}

function borrows({ resource, isRemoved }: ProbedFile): boolean {
  return isRemoved || resource.probe === undefined;
}
