import type { FleetHost } from '../../../fleet/index.js';
import { NewestChanges } from '../../../fleet/index.js';
import { withTimeout } from '../../../lib/io/index.js';
import { printableLine } from '../../../lib/text/index.js';
import { failure } from '../../exit-error.js';
import { jsonLine, snakeCase } from '../../output/json-line.js';
import { badArguments, command, type Invocation } from '../command.js';
import { ASCII, isUnicode, type Marks, SIGNS, withText, wrapped } from '../files/status-text.js';
import { textOrJson } from '../files/words.js';
import { NO_HOSTS, readHosts } from './reports.js';

/** How long the history is searched for changes that a host lacks. */
const SEARCH_MS = 3_000;

interface Shown extends FleetHost {
  /** The revision of a change that the host hasn't dealt with yet; undefined if none is known. */
  readonly wanted?: number;
}

export const fleetStatus = command({
  description:
    'Shows for each host whether its files match the keys, and up to which revision. Hosts with a problem come first.\n' +
    'Every confetd that renders reports to its cluster, at most once a second. A host whose confetd has stopped stays in\n' +
    'the list until it is removed with `fleet forget`.',
  async run(invocation) {
    if (invocation.args.length > 0) throw badArguments('fleet status takes no arguments');
    const { env, isTerminal } = invocation.ports;
    const marks = isTerminal && isUnicode(env) ? SIGNS : ASCII;
    const format = textOrJson(
      invocation.globals['write-out'],
      (hosts: readonly Shown[]) => text(hosts, marks),
      json,
    );
    const hosts = await readHosts(await invocation.client());
    if (hosts.length === 0) throw failure(NO_HOSTS);
    await invocation.print(format(await withWanted(hosts, invocation)));
  },
});

async function withWanted(hosts: readonly FleetHost[], invocation: Invocation): Promise<readonly Shown[]> {
  const revisions = hosts.flatMap(({ report }) => report?.revision ?? []);
  const changes = new NewestChanges(await invocation.client(), 0, Math.min(...revisions) + 1);
  return Promise.all(
    hosts.map(async (host) => {
      const { report, isAlive } = host;
      if (report === undefined) return host;
      // The reports are shown in any case: the user may lack the permission for these keys, and etcd has no such history.
      const search = changes.in(report.subtrees).catch(() => undefined);
      const wanted = await withTimeout(invocation.ports.clock, SEARCH_MS, search);
      if (wanted === undefined) return host;
      if (wanted > report.revision) return { ...host, wanted };
      // A host doesn't report revisions that change none of its keys, so it is as far as any other.
      return isAlive ? { ...host, report: { ...report, revision: Math.max(...revisions) } } : host;
    }),
  );
}

type State = 'well' | 'failed' | 'held' | 'silent' | 'pending';
const ORDER: readonly State[] = ['failed', 'held', 'silent', 'pending', 'well'];

function stateOf({ isAlive, report, wanted }: Shown): State {
  if (!isAlive || report === undefined) return 'silent';
  if (report.errors.length > 0 || report.files.some(({ state }) => state === 'failed')) return 'failed';
  if (report.troubled > 0) return 'held';
  return wanted === undefined && report.pending === 0 ? 'well' : 'pending';
}

function text(hosts: readonly Shown[], marks: Marks): string {
  const width = Math.max(...hosts.map(({ name }) => name.length));
  const signs = { ...marks, silent: marks.pending === ASCII.pending ? 'SILENT ' : '?' };
  const sorted = hosts
    .map((host) => ({ host, state: stateOf(host) }))
    .sort((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));
  const lines = sorted.flatMap(({ host, state }) => [
    ...withText(`${signs[state]} ${host.name.padEnd(width)}`, summary(host)),
    ...details(host),
  ]);
  return lines.map((line) => `${printableLine(line)}\n`).join('');
}

function summary({ isAlive, report, wanted }: Shown): string {
  if (report === undefined) return 'reports in the format of a newer version';
  const { total, troubled, pending, revision } = report;
  const files = `${total} ${total === 1 ? 'file' : 'files'}`;
  const state = troubled + pending === 0 ? files : `${troubled + pending} of ${files} not in sync`;
  const reached = wanted !== undefined && pending > 0 ? '' : `, rev ${revision}`;
  const lag = wanted === undefined ? '' : `, wanted ${wanted}`;
  return `${isAlive ? '' : 'not running, or cut off; last report: '}${state}${reached}${lag}`;
}

function details({ report }: FleetHost): string[] {
  if (report === undefined) return [];
  const { files, troubled, waiting, pending, errors } = report;
  const shown = [...files, ...waiting.slice(0, MAX_WAITING)];
  const rest = troubled + pending - shown.length;
  return [
    ...errors.flatMap((error) => wrapped(error, INDENT)),
    ...shown.flatMap(({ dest, revision, reason }) => wrapped(`${dest}, rev ${revision}: ${reason}`, INDENT)),
    ...(rest > 0 ? [`${INDENT}and ${rest} more: see \`confetctl render status\` on this host`] : []),
  ];
}

const INDENT = '    ';
/** In a rollout, most hosts wait with the same files. */
const MAX_WAITING = 3;

function json(hosts: readonly Shown[]): string {
  return jsonLine({
    hosts: hosts.map(({ name, isAlive, report, wanted }) => ({
      name,
      alive: isAlive,
      wanted_revision: wanted,
      report:
        report === undefined
          ? null
          : {
              revision: report.revision,
              files: report.total,
              not_in_sync: report.troubled,
              subtrees: report.subtrees,
              troubles: report.files.map((file) => snakeCase(file, 'dest', 'state', 'revision', 'reason')),
              pending: report.pending,
              waiting: report.waiting.map((file) => snakeCase(file, 'dest', 'revision', 'reason')),
              errors: report.errors,
            },
    })),
  });
}
