import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { inSubtrees } from '../../../../../backends/index.ts';
import { hostMatcher } from '../../../../../fleet/index.ts';
import { TEMPLATES_DIRECTORY } from '../../../../../lib/index.ts';
import { byteText } from '../../../../../lib/text/index.ts';
import { failure } from '../../../../exit-error.ts';
import type { Invocation } from '../../../invocation/command.ts';
import { rangesUnder } from '../../../keys/bulk.ts';
import { readHostResources } from '../../../keys/masking.ts';
import { type Plan, planChanges } from '../../../keys/plan.ts';
import type { ApplyFlags } from './flags.ts';
import { limitsOf } from './steps.ts';

/** Adds the changes that make the set equal to the directory of templates. */
export async function withTemplates(invocation: Invocation, flags: ApplyFlags, keys: Plan): Promise<Plan> {
  const { deps } = invocation;
  const root = `${TEMPLATES_DIRECTORY}${flags['template-set']}/`;
  const directory = join(flags.confdir, 'templates');
  const texts = new Map<string, string>();
  for (const path of await deps.listTemplates(directory))
    texts.set(root + path, byteText(await buffer(deps.streamFile(join(directory, path)))));
  if (texts.size === 0) throw failure(`${directory} has no templates`);
  const client = await invocation.client();
  await requireSameConfiguration(invocation, flags, [root, ...namesIn(keys)]);
  const templates = await planChanges(client, texts, rangesUnder(root), limitsOf(invocation, flags));
  return {
    ...keys,
    changes: [...keys.changes, ...templates.changes],
    unchanged: [...keys.unchanged, ...templates.unchanged],
    pruned: [...keys.pruned, ...templates.pruned],
  };
}

function namesIn({ changes, unchanged }: Plan): readonly string[] {
  return [...changes, ...unchanged].map(({ key }) => byteText(key));
}

/** Every host whose files may read the commit must use the set, and have the rest of the checkout. */
async function requireSameConfiguration(invocation: Invocation, flags: ApplyFlags, names: readonly string[]) {
  // A host that still reads its disk is fine if that has the same templates. This is how a set is first stored.
  const digests = await Promise.all(
    [flags['template-set'], ''].map((set) => invocation.deps.configDigest(flags.confdir, set)),
  );
  const hosts = await readHostResources(await invocation.client());
  if (hosts === undefined) throw failure("--template-set needs the permission to read the hosts' reports");
  const isSelected = flags.hosts === '' ? () => true : hostMatcher(flags.hosts);
  const root = TEMPLATES_DIRECTORY + flags['template-set'];
  const problems = hosts.flatMap(({ host: { name, presence, summary }, resources }) => {
    const subtrees = resources?.truncated === false ? resources.files.flatMap((file) => file.subtrees) : [''];
    if (presence === 'stopped' || !isSelected(name) || digests.includes(summary?.digest ?? '')) return [];
    if (!names.some((key) => inSubtrees(subtrees, key))) return [];
    return subtrees.includes(root)
      ? `${name} has another conf.d, helpers or services: copy those first`
      : `${name} has other templates, and doesn't run with --template-set ${flags['template-set']}`;
  });
  if (problems.length === 0) return;
  if (!flags['dry-run']) throw failure(`nothing was written, because ${problems.join(', and ')}`);
  for (const problem of problems) await invocation.deps.stderr(`warning: ${problem}\n`);
}
