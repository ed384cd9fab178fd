import {
  bySeverity,
  type Cause,
  groupByCause,
  type Host,
  type Occurrence,
  occurrencesOf,
  readDetails,
} from '../../../fleet/index.js';
import { type GoJson, printableLine } from '../../../lib/text/index.js';
import { failure } from '../../exit-error.js';
import { jsonLine } from '../../output/json-line.js';
import { INDENT } from '../../output/layout.js';
import { textOrJson } from '../../output/printer.js';
import { abbreviateList } from '../../progress.js';
import { badArguments, command } from '../command.js';
import { FILE_HELP, matchFiles } from '../files/selection.js';
import { type Connection, causeLines, storeConnection, suggest } from '../suggestions.js';
import { readHostsAndLag } from './lag.js';
import { NO_HOSTS, printIgnored, reader, reportedReasonJson } from './reports.js';

const DETAILS_LIMIT = { records: 100, bytes: 2_000_000 };

interface Explanation {
  readonly subject: string | undefined;
  readonly causes: readonly Cause[];
  readonly offline: readonly string[];
  /** Hosts that haven't reported the newest change of their keys. */
  readonly lagging: readonly string[];
  /** Hosts that have a problem, but whose details weren't read. */
  readonly unread: readonly string[];
}

export const fleetWhy = command({
  synopsis: '[HOST | FILE]',
  description:
    'Each cause is shown once, with the hosts that it affects, the output of failed commands, and what to do. Name a host or a file to see only its problems.\n\n' +
    `${FILE_HELP}`,
  examples: [['confetctl why web3', 'show what is wrong on the host web3']],
  async run(invocation) {
    const [subject, ...more] = invocation.args;
    if (more.length > 0) throw badArguments('why takes one host or file');
    const format = textOrJson(
      invocation.globals['write-out'],
      (explanation: Explanation) => formatText(explanation, storeConnection(invocation)),
      formatJson,
    );
    const client = await invocation.client();
    const { fleet, lagging } = await readHostsAndLag(client, invocation.deps.clock);
    if (fleet.hosts.length === 0) throw failure(NO_HOSTS);
    const named = fleet.hosts.find(({ name }) => name === subject);
    const selected =
      named === undefined ? fleet.hosts.filter(({ presence }) => presence !== 'stopped') : [named];
    const affected = bySeverity(
      fleet.hosts.filter((host) => hasDetails(host) && (host === named || host.presence !== 'stopped')),
    );
    // The cause of one host's problem may be on another host, so the details of the others are read too.
    const hosts = [...new Set([named ?? [], affected].flat())];
    const details = await readDetails(reader(client), { ...fleet, hosts }, DETAILS_LIMIT);
    const occurrences = hosts.flatMap((host) => occurrencesOf(host.name, details.of(host)));
    const isFile = subject !== undefined && named === undefined;
    const asked = new Set(
      isFile ? ofFile(occurrences, subject) : occurrences.filter(({ host }) => host === (subject ?? host)),
    );
    await invocation.print(
      format({
        subject,
        causes: groupByCause(occurrences).filter((cause) => flatten(cause).some((one) => asked.has(one))),
        offline: isFile ? [] : namesOf(selected.filter(({ presence }) => presence === 'offline')),
        lagging: namesOf(selected.filter(({ name }) => lagging.has(name))),
        unread: namesOf(
          bySeverity(selected.filter((host) => hasDetails(host) && details.of(host) === undefined)),
        ),
      }),
    );
    await printIgnored(invocation, [...fleet.ignored, ...details.ignored]);
  },
});

function namesOf(hosts: readonly Host[]): readonly string[] {
  return hosts.map(({ name }) => name);
}

function hasDetails({ summary }: Host): boolean {
  return summary !== undefined && (summary.state !== 'up_to_date' || summary.warnings > 0);
}

/** A file that is up to date everywhere isn't in any details, so its name can't be checked. */
function ofFile(occurrences: readonly Occurrence[], subject: string): readonly Occurrence[] {
  const files = occurrences.map((one) => ({ one, dest: one.dest, name: one.name ?? one.dest }));
  return matchFiles(files, subject).map(({ one }) => one);
}

function flatten({ occurrences, consequences }: Cause): readonly Occurrence[] {
  return [...occurrences, ...consequences.flatMap(flatten)];
}

function formatText(
  { subject, causes, offline, lagging, unread }: Explanation,
  connection: Connection,
): string {
  const paragraphs = [
    ...causes.map((cause) => causeLines(cause, connection)),
    ...(offline.length === 0 ? [] : [describeOffline(offline, connection)]),
    ...(lagging.length === 0 ? [] : [describeLagging(lagging, connection)]),
    ...(unread[0] === undefined
      ? []
      : [
          [
            `the problems of ${abbreviateList(unread)} aren't shown: see \`${suggest(connection, 'why', unread[0])}\``,
          ],
        ]),
  ];
  const none =
    subject === undefined ? 'no host reports a problem' : `${subject}: no host reports a problem with it`;
  return (paragraphs.length > 0 ? paragraphs : [[none]])
    .map((lines) => lines.map((line) => `${printableLine(line)}\n`).join(''))
    .join('\n');
}

function describeLagging(names: readonly string[], connection: Connection): readonly string[] {
  return [
    `${abbreviateList(names)} ${names.length === 1 ? "hasn't" : "haven't"} reported the newest change yet`,
    `${INDENT}To wait until it is applied:`,
    `${INDENT}  ${suggest(connection, 'wait')}`,
  ];
}

function describeOffline(names: readonly string[], connection: Connection): readonly string[] {
  const operands = names.some((name) => name.startsWith('-')) ? ['--', ...names] : names;
  return [
    `${abbreviateList(names)} ${names.length === 1 ? 'is' : 'are'} offline: not running, or cut off from the store`,
    `${INDENT}Start confetd there. To forget a host that no longer exists:`,
    `${INDENT}  ${suggest(connection, 'forget', ...operands)}`,
  ];
}

function formatJson({ causes, offline, lagging, unread }: Explanation): string {
  return jsonLine({ offline, lagging, omitted: unread, problems: causes.map(causeJson) });
}

/** `dest` is the first file or hook, to which the reason belongs. */
function causeJson({ occurrences, steps, consequences }: Cause): GoJson {
  const [{ dest, state, reason }] = occurrences;
  return {
    dest: dest || null,
    state,
    reason: reportedReasonJson({ ...reason, steps }),
    hosts: [...new Set(occurrences.map(({ host }) => host))],
    dests: [...new Set(occurrences.flatMap(({ dest }) => dest || []))],
    consequences: consequences.map(causeJson),
  };
}
