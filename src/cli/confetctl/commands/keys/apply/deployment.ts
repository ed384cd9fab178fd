// What --template-set adds to `apply`: the templates, and the comparison of the hosts with the checkout.

import { inSubtrees } from '../../../../../backends/index.ts';
import { type HostWithResources, hostMatcher, readResources } from '../../../../../fleet/index.ts';
import { TEMPLATES_DIRECTORY } from '../../../../../lib/index.ts';
import { byteText, printableLine } from '../../../../../lib/text/index.ts';
import { failure } from '../../../../exit-error.ts';
import { abbreviateList } from '../../../../progress.ts';
import { readHosts } from '../../../hosts/reports.ts';
import { selectHosts } from '../../../hosts/request.ts';
import type { Invocation } from '../../../invocation/command.ts';
import type { Plan } from '../../../keys/plan.ts';
import { awaitEqual, planTemplates, readTemplateSet, type TemplateSet } from '../../../keys/template-set.ts';
import type { ApplyFlags } from './flags.ts';
import { limitsOf } from './steps.ts';

export async function readDeployment(invocation: Invocation, flags: ApplyFlags) {
  const set = await readTemplateSet(invocation, flags.confdir, flags['template-set']);
  // A host has the checkout's configuration with the set, or with the same templates on its disk.
  const digests = await Promise.all(
    [set.name, ''].map((name) => invocation.deps.configDigest(flags.confdir, name)),
  );
  const client = await invocation.client();
  return { set, withTemplates, awaitHosts, confirmHosts };

  async function withTemplates(keys: Plan): Promise<Plan> {
    const { changes, unchanged, pruned } = await planTemplates(client, set, limitsOf(invocation, flags));
    return {
      ...keys,
      changes: [...keys.changes, ...changes],
      unchanged: [...keys.unchanged, ...unchanged],
      pruned: [...keys.pruned, ...pruned],
    };
  }

  /** Before the write. A conf.d that has just been copied takes a moment to be loaded and reported. */
  async function awaitHosts(plan: Plan): Promise<void> {
    const { 'dry-run': isDryRun, timeout } = flags;
    const progress = invocation.progress();
    progress.show(() => 'comparing the hosts with the checkout');
    const differences = await awaitEqual(invocation, isDryRun ? 0 : timeout, () =>
      compareHosts(plan),
    ).finally(() => progress.done());
    if (differences.length > 0 && !isDryRun) throw mismatch('nothing was stored:', differences);
    for (const text of differences) await invocation.deps.stderr(`warning: ${text}\n`);
  }

  /** After the wait, during which a host may have started, or got other files. */
  async function confirmHosts(plan: Plan): Promise<void> {
    const differences = await compareHosts(plan);
    if (differences.length > 0) throw mismatch('now', differences);
  }

  /** Says what differs on the running hosts whose files may read the plan's keys or templates. */
  async function compareHosts({ changes, unchanged }: Plan): Promise<readonly string[]> {
    const isSelected = hostMatcher(await selectHosts(invocation, flags));
    const fleet = await readHosts(client);
    const hosts = fleet.hosts.filter(
      ({ name, presence, summary }) =>
        presence === 'running' && isSelected(name) && !digests.includes(summary?.digest ?? ''),
    );
    const resources = await readResources(client, { ...fleet, hosts });
    const keys = [...changes, ...unchanged].map(({ key }) => byteText(key));
    const groups = Map.groupBy(hosts, (host) =>
      differenceOf({ host, resources: resources.of(host) }, set, keys),
    );
    return [...groups].flatMap(([text, same]) =>
      text === undefined ? [] : printableLine(`${abbreviateList(same.map(({ name }) => name))}: ${text}`),
    );
  }
}

/** For a host whose digest isn't the checkout's. Undefined if none of its files may read the keys. */
function differenceOf({ host, resources }: HostWithResources, set: TemplateSet, keys: readonly string[]) {
  // A host without files and hooks has no record of resources.
  if (resources === undefined)
    return host.summary !== undefined && !host.summary.resources
      ? undefined
      : 'has not reported its configuration: see confetctl status';
  const subtrees = resources.files.flatMap((file) => file.subtrees);
  if (!resources.truncated && !keys.some((key) => inSubtrees(subtrees, key))) return undefined;
  if (subtrees.includes(set.root))
    return "has other files in conf.d, helpers or services: copy the checkout's first";
  const other = subtrees.find((subtree) => subtree.startsWith(TEMPLATES_DIRECTORY));
  return other === undefined
    ? `has other templates or another conf.d, and doesn't run with --template-set ${set.name}`
    : `runs with --template-set ${other.slice(TEMPLATES_DIRECTORY.length)}, not ${set.name}`;
}

function mismatch(start: string, differences: readonly string[]): Error {
  const lines = differences.map((text) => `    ${text}\n`).join('');
  return failure(
    `${start} not every host that reads the commit has its configuration\n${lines}If the commit isn't meant for a host, leave that out with --hosts.`,
  );
}
