// The hosts in the output of `status`, in each of its formats.

import {
  describeTotals,
  HOST_STATES,
  type HostDetails,
  isStaleList,
  type Variant,
  variantsOf,
} from '../../../../../fleet/index.ts';
import { type GoJsonObject, plural, printableLine, printableLines } from '../../../../../lib/text/index.ts';
import { stateText } from '../../../../../proto/index.ts';
import { fieldLine } from '../../../../output/fields.ts';
import { INDENT, type Indicators, labeled, wrap } from '../../../../output/layout.ts';
import { listTable } from '../../../../output/table.ts';
import { goQuote } from '../../../../output/text.ts';
import { abbreviateList } from '../../../../progress.ts';
import { maxDisplayWidth, padToWidth } from '../../../../width.ts';
import { reportedReasonJson } from '../../../hosts/reports.ts';
import type { HostStatus } from './overview.ts';
import type { Problems } from './problems.ts';
import type { StoreSpace } from './store-space.ts';

/** Of more hosts, those with the same state and details share a line. */
const MAX_HOST_LINES = 20;
/** In a rollout, most hosts would list the same pending files. */
const MAX_PENDING_FILES = 3;
const MAX_VARIANTS = 10;

type Group = [HostStatus, ...HostStatus[]];

/** The totals, and a line for each host. The files of the host `shown` have been listed already. */
export function hostsText(
  hosts: readonly HostStatus[],
  indicators: Indicators,
  listsAll: boolean,
  shown: string | undefined,
): string {
  const sorted = HOST_STATES.flatMap((state) => hosts.filter((host) => host.state === state));
  const isGrouped = !listsAll && hosts.length > MAX_HOST_LINES;
  const groups = isGrouped ? groupHosts(sorted) : sorted.map((host): Group => [host]);
  const width = isGrouped ? 0 : maxDisplayWidth(hosts.map(({ host }) => host.name));
  return printableLines([
    ...wrap(describeTotals(hosts.map(({ state }) => state)), ''),
    '',
    ...groups.flatMap((group) => {
      const names = abbreviateList(group.map(({ host }) => host.name));
      const label = `${indicators[group[0].state]} ${padToWidth(names, width)}`;
      return [
        ...labeled(label, describeGroup(group)).map((line) => line.trimEnd()),
        ...(group[0].host.name === shown ? [] : detailLines(group[0])),
      ];
    }),
  ]);
}

export function hostsTable(hosts: readonly HostStatus[]): string {
  return listTable<HostStatus>(
    {
      host: ({ host }) => printableLine(host.name),
      state: ({ state }) => stateText(state),
      files: describeContents,
      revision: describeRevision,
    },
    hosts,
    'left',
  );
}

export function hostsFields(hosts: readonly HostStatus[], { templates }: Problems): string {
  return [
    ...hosts.flatMap(({ host, state, problems }) => [
      fieldLine('HostName', goQuote(host.name)),
      fieldLine('HostState', goQuote(state)),
      fieldLine('HostRevision', host.summary?.revision ?? 0),
      ...problems.map((one) =>
        fieldLine('HostProblem', goQuote(`${one.dest || host.name}: ${one.state}: ${one.reason.message}`)),
      ),
      '\n',
    ]),
    ...templates.map(({ dest }) => fieldLine('DifferentTemplate', goQuote(dest))),
  ].join('');
}

/** Equal details are one object. */
function groupHosts(hosts: readonly HostStatus[]): readonly Group[] {
  const groups: Group[] = [];
  for (const host of hosts) {
    const group = groups.find(([first]) => first.state === host.state && first.details === host.details);
    if (group === undefined) groups.push([host]);
    else group.push(host);
  }
  return groups;
}

/** What all hosts of a group have in common. */
function describeGroup(group: Group): string {
  const common = (describe: (status: HostStatus) => string): string => {
    const text = describe(group[0]);
    return group.every((status) => describe(status) === text) ? text : '';
  };
  const report = [describeContents, describeRevision].map(common).filter((text) => text !== '');
  if (group[0].state === 'stopped') return '';
  if (group[0].state !== 'offline') return report.join(', ');
  return `not running, or cut off${report.length === 0 || group[0].host.summary === undefined ? '' : `; last report: ${report.join(', ')}`}`;
}

function describeContents({ host: { summary } }: HostStatus): string {
  if (summary === undefined) return 'no report';
  const files = plural(summary.files, 'file');
  const hooks = summary.hooks === 0 ? '' : `, ${plural(summary.hooks, 'hook')}`;
  return `${summary.problems === 0 ? files : `${summary.problems} of ${files} not up to date`}${hooks}`;
}

function describeRevision({ host: { summary } }: HostStatus): string {
  return summary?.revision ? `rev ${summary.revision}` : '';
}

/** What a host is working on. Its problems follow the list of hosts, where each cause is told once. */
function detailLines({ host, state, details, problems }: HostStatus): readonly string[] {
  if (details === undefined || state === 'stopped') return [];
  const remedy = `not shown: see \`confetctl status\` on ${host.name}`;
  if (details.unlisted === undefined) return wrap(`details ${remedy}`, INDENT);
  const pending = problems.filter((one) => one.state === 'pending');
  const files = pending.filter(({ hookState }) => !hookState);
  const omitted = details.unlisted.count + files.slice(MAX_PENDING_FILES).length;
  return [
    ...files
      .slice(0, MAX_PENDING_FILES)
      .map(
        ({ dest, revision, reason }) => `${dest}${revision ? `, rev ${revision}` : ''}: ${reason.message}`,
      ),
    ...pending.flatMap(({ dest, hookState, reason }) => (hookState ? `hook ${dest}: ${reason.message}` : [])),
    ...(omitted > 0 ? [`${omitted} more ${remedy}`] : []),
  ].flatMap((text) => wrap(text, INDENT));
}

export function driftText(statuses: readonly HostStatus[]): string {
  const hosts = statuses.map(({ host }) => host);
  return printableLines([
    ...variantLines(variantsOf(hosts, 'version'), 'version of confetd', 'versions of confetd'),
    ...variantLines(variantsOf(hosts, 'digest'), 'digest of the configuration', 'configurations'),
  ]);
}

/** The rarest variants are the ones to look at, so those in the middle are left out. */
function variantLines(variants: readonly Variant[], one: string, several: string): readonly string[] {
  const [first, ...others] = variants;
  if (first === undefined) return [];
  if (others.length === 0) return [`${one}: ${first.value}`];
  const shown = [first, ...others.slice(1 - MAX_VARIANTS)];
  const width = Math.max(...shown.map(({ value }) => value.length));
  return [
    `DIFFERENT: the hosts have ${variants.length} ${several}`,
    ...shown.flatMap(({ value, hosts }) => labeled(INDENT + value.padEnd(width), abbreviateList(hosts))),
    ...(shown.length < variants.length
      ? [`${INDENT}and ${variants.length - shown.length} more: see -w json`]
      : []),
  ];
}

export function hostsJson(hosts: readonly HostStatus[], store: StoreSpace): GoJsonObject {
  return {
    totals: Object.fromEntries(
      HOST_STATES.map((state) => [state, hosts.filter((host) => host.state === state).length]),
    ),
    store: { full: store.isFull, warnings: store.warnings },
    hosts: hosts.map(({ host: { name, summary }, state, details }) => ({
      name,
      state,
      report:
        summary === undefined
          ? null
          : {
              revision: summary.revision,
              version: summary.version,
              digest: summary.digest,
              files: summary.files,
              hooks: summary.hooks,
              problem_count: summary.problems,
              warning_count: summary.warnings,
            },
      details: details?.unlisted === undefined ? null : detailsJson(details),
    })),
  };
}

/** Sorts the entries of a host's list into the documented fields. */
function detailsJson({ list }: HostDetails): GoJsonObject {
  const entries = list.map((entry) => ({ ...entry, json: reportedReasonJson(entry.reason) }));
  const staleLists = entries.filter(isStaleList).map(({ json }) => json);
  return {
    files: entries.flatMap(({ dest, name, state, revision, json }) =>
      name === undefined ? [] : { dest, name, state, revision, reason: json },
    ),
    hooks: entries.flatMap(({ dest, hookState, json }) =>
      hookState ? { name: dest, state: hookState, reason: json } : [],
    ),
    warnings: entries.flatMap(({ dest, state, hookState, json }) =>
      dest && state === 'warning' && !hookState ? { dest, reason: json } : [],
    ),
    errors: list.flatMap(({ dest, state, subject, reason }) =>
      !dest && state === 'failed' && subject === undefined ? reason.message : [],
    ),
    stale_lists: staleLists.length === 0 ? undefined : staleLists,
    skipped: list.flatMap(({ skipped = [] }) => skipped),
  };
}
