import {
  describeTotals,
  groupByCause,
  HOST_STATES,
  type Host,
  type HostDetails,
  type HostState,
  occurrencesOf,
  type Variant,
  variantsOf,
} from '../../../fleet/index.js';
import { plural, printableLine } from '../../../lib/text/index.js';
import { INDENT, type Indicators, labeled, wrap } from '../../output/layout.js';
import { abbreviateList } from '../../progress.js';
import { maxDisplayWidth, padToWidth } from '../../width.js';
import { type Connection, causeLines, suggest } from '../suggestions.js';
import { STORE_FULL_TEXT, type StoreSpace } from './store-space.js';

export interface HostStatus {
  readonly host: Host;
  readonly state: HostState;
  /** Undefined if they weren't read. */
  readonly details: HostDetails | undefined;
  /** The revision of a change that the host hasn't reported yet; undefined if none is known. */
  readonly wantedRevision: number | undefined;
}

export interface FleetStatus {
  readonly hosts: readonly HostStatus[];
  readonly store: StoreSpace;
}

/** Of more hosts, those with the same state and details share a line. */
const MAX_HOST_LINES = 20;
/** In a rollout, most hosts would list the same pending files. */
const MAX_PENDING_FILES = 3;
const MAX_VARIANTS = 10;

type Group = [HostStatus, ...HostStatus[]];

export function formatStatus(
  { hosts, store }: FleetStatus,
  indicators: Indicators,
  listsAll: boolean,
  connection: Connection,
): string {
  const sorted = HOST_STATES.flatMap((state) => hosts.filter((host) => host.state === state));
  const isGrouped = !listsAll && hosts.length > MAX_HOST_LINES;
  const groups = isGrouped ? groupHosts(sorted) : sorted.map((host): Group => [host]);
  const width = isGrouped ? 0 : maxDisplayWidth(hosts.map(({ host }) => host.name));
  const unread = hosts.filter(({ host, details }) => host.summary !== undefined && details === undefined);
  const causes = groupByCause(
    sorted
      .flatMap(({ host, state, details }) => (state === 'stopped' ? [] : occurrencesOf(host.name, details)))
      .filter(({ state }) => state !== 'pending'),
  );
  const lines = [
    ...wrap(describeTotals(hosts.map(({ state }) => state)), ''),
    ...(store.isFull ? wrap(STORE_FULL_TEXT, '') : []),
    '',
    ...groups.flatMap((group) => {
      const names = abbreviateList(group.map(({ host }) => host.name));
      const label = `${indicators[group[0].state]} ${padToWidth(names, width)}`;
      return [
        ...labeled(label, describeGroup(group)).map((line) => line.trimEnd()),
        ...detailLines(group[0]),
      ];
    }),
    ...causes.flatMap((cause) => ['', ...causeLines(cause, connection)]),
    ...(unread.length === 0
      ? []
      : wrap(
          `the details of ${plural(unread.length, 'host')} aren't shown: see \`${suggest(connection, 'why', 'HOST')}\``,
          '',
        )),
    ...driftLines(hosts.map(({ host }) => host)),
  ];
  return lines.map((line) => `${printableLine(line)}\n`).join('');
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
  return `not running, or cut off${report.length === 0 ? '' : `; last report: ${report.join(', ')}`}`;
}

function describeContents({ host: { summary } }: HostStatus): string {
  if (summary === undefined) return 'no report';
  const files = plural(summary.files, 'file');
  const hooks = summary.hooks === 0 ? '' : `, ${plural(summary.hooks, 'hook')}`;
  return `${summary.problems === 0 ? files : `${summary.problems} of ${files} not up to date`}${hooks}`;
}

function describeRevision({ host: { summary }, wantedRevision }: HostStatus): string {
  if (!summary?.revision) return '';
  return `rev ${summary.revision}${wantedRevision === undefined ? '' : `, wanted ${wantedRevision}`}`;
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

function driftLines(hosts: readonly Host[]): readonly string[] {
  const lines = [
    ...variantLines(variantsOf(hosts, 'version'), 'version of confetd', 'versions of confetd'),
    ...variantLines(variantsOf(hosts, 'digest'), 'digest of the configuration', 'configurations'),
  ];
  return lines.length === 0 ? [] : ['', ...lines];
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
