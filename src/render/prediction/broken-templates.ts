// Finds the stored templates that a change would break, also where no file shows it: a `for_each` may have no items, and
// a file may be failing already.

import { TEMPLATES_DIRECTORY } from '../../lib/index.ts';
import { type Resource, templateId } from '../confdir/index.ts';
import { StoredTemplate } from '../desired/index.ts';
import type { PredictedFile, Scenario } from './predicted-file.ts';
import type { PredictedProblem } from './problem.ts';
import type { Context } from './request.ts';

/**
 * Leaves out the templates for which one of the `files` has such a failure. A template that is broken already counts only
 * if the request has a key that is its directory, with a final slash: that is how `apply` names the set that it deploys.
 */
export async function findBrokenTemplates(
  files: readonly PredictedFile[],
  { before, after }: Scenario,
  { daemon, request }: Context,
): Promise<readonly PredictedProblem[]> {
  if (!request.keys.some(({ key }) => key.startsWith(TEMPLATES_DIRECTORY))) return [];
  const directories = new Set(request.keys.map(({ key }) => key).filter((key) => key.endsWith('/')));
  const isDeployed = ({ templateRoot }: Resource) => directories.has(`${templateRoot}/`);
  const reported = new Set(
    files
      .filter(({ problems, after: { resource } }) =>
        problems.some(
          ({ reason, isOld }) => reason.code === 'TemplateFailed' && (!isOld || isDeployed(resource)),
        ),
      )
      .map((file) => templateId(file.after.resource)),
  );
  const messages = new Set<string>();
  for (const resource of daemon.loader.configuration?.resources ?? []) {
    const { template } = await daemon.definitions.template(resource);
    if (!(template instanceof StoredTemplate) || reported.has(templateId(resource))) continue;
    await daemon.clock.yield();
    const { error } = await template.at(after.keys);
    if (error === undefined) continue;
    if (isDeployed(resource) || error !== (await template.at(before.keys)).error) messages.add(error);
  }
  return [...messages].map((message) => ({ reason: { code: 'TemplateFailed' }, message }));
}
