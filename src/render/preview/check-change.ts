// A file on disk may lag behind its keys, usually because its service has rejected the new version. The check of a change
// treats such files as the daemon does (see `reconcile/rules/retries.ts`): they stay as they are, unless the change only
// works together with them. Finding such files takes a render of each, so only a change that doesn't pass alone pays for it.

import { type CheckResult, changesetOf, groupKeyOf } from '../reconcile/index.ts';
import { type CheckRequest, without } from './checks.ts';
import type { Previewer, PreviewFile } from './previewer.ts';

export interface ChangeCheck extends Omit<CheckRequest, 'files' | 'previous' | 'isChecked'> {
  /** The files that may read the proposed keys, and the rest of their `[[group]]`s, rendered with those keys. */
  readonly files: readonly PreviewFile[];
  /** The files that the proposed keys change. */
  readonly changed: readonly PreviewFile[];
  /** Renders the `untouched` files, and returns those that could be installed. */
  readonly renderUntouched: () => Promise<readonly PreviewFile[]>;
}

/** Returns a result for each changed file that has a check. */
export async function checkChange(
  previewer: Previewer,
  { files, changed, renderUntouched, ...request }: ChangeCheck,
): Promise<ReadonlyMap<string, CheckResult>> {
  const run = async (batch: readonly PreviewFile[]) => {
    const previous = [...new Set([...files, ...batch])].map(asOnDisk);
    const dests = new Set(batch.map(({ resource }) => resource.dest));
    const others = previous.filter(({ resource, content }) => content && !dests.has(resource.dest));
    const proposal: CheckRequest = {
      ...request,
      files: [...batch, ...others],
      previous,
      untouched: without(request.untouched ?? [], batch),
      isChecked: ({ resource }) => dests.has(resource.dest),
    };
    return new Map(await previewer.checkOnHost(proposal));
  };

  const laggingNearby = without(files, changed).filter(isLagging);
  const changesets = new Set(changed.map(({ resource }) => changesetOf(resource)));
  const isInseparable = ({ resource }: PreviewFile) => changesets.has(changesetOf(resource));
  const alone = [...changed, ...laggingNearby.filter(isInseparable)];
  const checksAlone = await run(alone);
  if ([...checksAlone.values()].every(({ result }) => result === 'passed')) return checksAlone;

  const lagging = [...laggingNearby, ...(await renderUntouched()).filter(isLagging)];
  for (const { resource } of await previewer.otherHalves(changed, lagging))
    changesets.add(changesetOf(resource));
  const batch = [...changed, ...lagging.filter(isInseparable)];
  const checks = batch.length === alone.length ? checksAlone : await run(batch);

  const unpassed = batch.filter(
    ({ resource }) => (checks.get(resource.dest)?.result ?? 'passed') !== 'passed',
  );
  for (const group of new Set(unpassed.map(({ resource }) => groupKeyOf(resource)))) {
    const isMember = ({ resource }: PreviewFile) => groupKeyOf(resource) === group;
    if (lagging.filter(isMember).every(isInseparable)) continue;
    const combined = await run([...changed, ...lagging].filter(isMember));
    // If both attempts fail, the first one has the error of the change itself.
    if ([...combined.values()].some(({ result }) => result === 'failed')) continue;
    for (const [dest, check] of combined)
      if (check.result === 'passed' || checks.get(dest)?.result !== 'failed') checks.set(dest, check);
  }

  // The lagging files aren't reported, so the failure of one is shown with the changed files that it holds back.
  for (const { resource: cause } of lagging) {
    const check = checks.get(cause.dest);
    if (check?.result !== 'failed') continue;
    for (const { resource } of changed)
      if (changesetOf(resource) === changesetOf(cause)) checks.set(resource.dest, check);
  }
  return checks;
}

function asOnDisk(file: PreviewFile): PreviewFile {
  return { ...file, content: file.observed?.file?.content };
}

function isLagging({ content, observed }: PreviewFile): boolean {
  const onDisk = observed?.file?.content;
  return content === undefined || onDisk === undefined ? content !== onDisk : !content.equals(onDisk);
}
