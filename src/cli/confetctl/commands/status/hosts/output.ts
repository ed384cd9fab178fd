// The hosts in the output of `status`, in each of its formats.

import {
  describeTotals,
  HOST_STATES,
  type HostDetails,
  type Variant,
  variantsOf,
} from '../../../../../fleet/index.ts';
import { type GoJsonObject, plural, printableLine, printableLines } from '../../../../../lib/text/index.ts';
import { type EveryField, stateText } from '../../../../../proto/index.ts';
import { fieldLine } from '../../../../output/fields.ts';
import { snakeCaseExcept } from '../../../../output/json-line.ts';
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
function detailLines({ host, state, details }: HostStatus): readonly string[] {
  if (details === undefined || state === 'stopped') return [];
  const { files, counts, hooks, hookCount } = details;
  const pending = files.filter((file) => file.state === 'pending');
  const total = Object.values(counts).reduce((sum, count) => sum + count, hookCount);
  const omitted = total - files.length - hooks.length + pending.slice(MAX_PENDING_FILES).length;
  return [
    ...pending
      .slice(0, MAX_PENDING_FILES)
      .map(
        ({ dest, revision, reason }) =>
          `${dest}${revision === 0 ? '' : `, rev ${revision}`}: ${reason.message}`,
      ),
    ...hooks.flatMap(({ name, state, reason }) =>
      state === 'pending' ? `hook ${name}: ${reason.message}` : [],
    ),
    ...(omitted > 0 ? [`${omitted} more not shown: see \`confetctl status\` on ${host.name}`] : []),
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
      details: details === undefined ? null : detailsJson(details),
    })),
  };
}

function detailsJson({ files, hooks, warnings, errors, staleLists, skipped }: HostDetails) {
  return {
    files: files.map(({ reason, ...file }) => ({
      ...snakeCaseExcept(file, 'cause', 'subtrees'),
      reason: reportedReasonJson(reason),
    })),
    hooks: hooks.map(({ reason, ...hook }) => ({
      ...snakeCaseExcept(hook),
      reason: reportedReasonJson(reason),
    })),
    warnings: warnings.map(({ reason, ...warning }) => ({
      ...snakeCaseExcept(warning),
      reason: reportedReasonJson(reason),
    })),
    errors,
    stale_lists: staleLists?.map(reportedReasonJson),
    skipped,
  } satisfies EveryField<HostDetails, 'staleLists' | 'counts' | 'hookCount' | 'problems' | 'unlistedProblem'>;
}
