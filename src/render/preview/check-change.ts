// A file on disk may lag behind its keys, usually because its service has rejected the new version. The check of a change
// treats such files as the daemon does (see `reconcile/rules/retries.ts`): they stay as they are, unless the change only
// works together with them.

import { changesetOf, groupKeyOf } from '../reconcile/index.js';
import type { CheckRequest, Verdict } from './checks.js';
import type { Previewer, PreviewFile } from './previewer.js';

export interface ChangeCheck extends Omit<CheckRequest, 'files' | 'previous' | 'isChecked'> {
  /** All files of the services concerned, as they are rendered with the proposed keys. */
  readonly files: readonly PreviewFile[];
  /** The files that the proposed keys change. */
  readonly changed: readonly PreviewFile[];
}

/** Returns a verdict for each changed file that has a check. */
export async function checkChange(
  previewer: Previewer,
  { files, changed, ...request }: ChangeCheck,
): Promise<ReadonlyMap<string, Verdict>> {
  const previous = files.map(asOnDisk);
  const check = async (batch: readonly PreviewFile[]) => {
    const dests = new Set(batch.map(({ resource }) => resource.dest));
    const others = previous.filter(({ resource, content }) => content && !dests.has(resource.dest));
    const proposal: CheckRequest = {
      ...request,
      files: [...batch, ...others],
      previous,
      isChecked: ({ resource }) => dests.has(resource.dest),
    };
    const found = new Map(await previewer.check(proposal));
    for (const [dest, conflict] of await previewer.conflicts(proposal))
      if (found.get(dest)?.result !== 'failed') found.set(dest, conflict);
    return found;
  };

  const own = new Set(changed);
  const lagging = files.filter((file) => !own.has(file) && isLagging(file));
  const halves = await previewer.otherHalves(changed, lagging);
  const changesets = new Set([...changed, ...halves].map(({ resource }) => changesetOf(resource)));
  const isInseparable = ({ resource }: PreviewFile) => changesets.has(changesetOf(resource));
  const batch = [...changed, ...lagging.filter(isInseparable)];
  const verdicts = await check(batch);

  const unpassed = batch.filter(
    ({ resource }) => (verdicts.get(resource.dest)?.result ?? 'passed') !== 'passed',
  );
  for (const group of new Set(unpassed.map(({ resource }) => groupKeyOf(resource)))) {
    const isMember = ({ resource }: PreviewFile) => groupKeyOf(resource) === group;
    if (lagging.filter(isMember).every(isInseparable)) continue;
    const combined = await check([...changed, ...lagging].filter(isMember));
    // If both attempts fail, the first one has the error of the change itself.
    if ([...combined.values()].some(({ result }) => result === 'failed')) continue;
    for (const [dest, verdict] of combined)
      if (verdict.result === 'passed' || verdicts.get(dest)?.result !== 'failed') verdicts.set(dest, verdict);
  }

  // The lagging files aren't reported, so the failure of one is shown with the changed files that it holds back.
  for (const { resource: cause } of lagging) {
    const verdict = verdicts.get(cause.dest);
    if (verdict?.result !== 'failed') continue;
    for (const { resource } of changed)
      if (changesetOf(resource) === changesetOf(cause)) verdicts.set(resource.dest, verdict);
  }
  return verdicts;
}

function asOnDisk(file: PreviewFile): PreviewFile {
  return { ...file, content: file.observed?.file?.content };
}

function isLagging({ content, observed }: PreviewFile): boolean {
  const onDisk = observed?.file?.content;
  return content === undefined || onDisk === undefined ? content !== onDisk : !content.equals(onDisk);
}
