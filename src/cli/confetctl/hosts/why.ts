import {
  bySeverity,
  type FleetProblem,
  groupProblems,
  type Host,
  hostState,
  readDetails,
} from '../../../fleet/index.js';
import { printableLine, shellOperand, shellQuote } from '../../../lib/text/index.js';
import { STATES } from '../../../proto/index.js';
import { failure } from '../../exit-error.js';
import { jsonLine } from '../../output/json-line.js';
import { textOrJson } from '../../output/printer.js';
import { abbreviateList } from '../../progress.js';
import { badArguments, command } from '../command.js';
import { FILE_HELP, matchFiles } from '../files/selection.js';
import { readHostsAndLag } from './lag.js';
import { NO_HOSTS, printIgnored, reader, reportedReasonJson } from './reports.js';

const DETAILS_LIMIT = { records: 100, bytes: 2_000_000 };
/** Longer lists of hosts don't belong in a command line. */
const MAX_FORGOTTEN = 3;
const PENDING_ADVICE = 'to do: `confetctl fleet wait` returns when it is applied';

interface Explanation {
  readonly subject: string | undefined;
  readonly problems: readonly FleetProblem[];
  readonly offline: readonly string[];
  /** Hosts that haven't reported the newest change of their keys. */
  readonly lagging: readonly string[];
  /** Hosts that have a problem, but whose details weren't read. */
  readonly unread: readonly string[];
  /** For each host that runs, its files that aren't up to date; undefined unless all of them are known. */
  readonly running: readonly (readonly string[] | undefined)[];
}

export const fleetWhy = command({
  synopsis: '[HOST | FILE]',
  description: `Includes the output of failed commands. Hosts with the same problem are shown together.\n${FILE_HELP}`,
  async run(invocation) {
    const [subject, ...more] = invocation.args;
    if (more.length > 0) throw badArguments('fleet why takes one host or file');
    const format = textOrJson(invocation.globals['write-out'], formatText, formatJson);
    const client = await invocation.client();
    const { fleet, lagging } = await readHostsAndLag(client, invocation.deps.clock);
    if (fleet.hosts.length === 0) throw failure(NO_HOSTS);
    const named = fleet.hosts.find(({ name }) => name === subject);
    const selected =
      named === undefined ? fleet.hosts.filter(({ presence }) => presence !== 'stopped') : [named];
    const affected = bySeverity(selected.filter(({ summary }) => summary && summary.state !== 'up_to_date'));
    const details = await readDetails(reader(client), { ...fleet, hosts: affected }, DETAILS_LIMIT);
    // For a host, the others that have the same details are named too.
    const problems = groupProblems(
      fleet.hosts
        .filter((host) => host === named || host.presence !== 'stopped')
        .map((host) => ({ host, details: details.of(host) })),
    );
    const isFile = subject !== undefined && named === undefined;
    const problemFiles = (host: Host): readonly string[] | undefined => {
      if (lagging.has(host.name)) return undefined;
      const files = hostState(host) === 'up_to_date' ? [] : details.of(host)?.files;
      return files?.length === host.summary?.problems ? files?.map(({ dest }) => dest) : undefined;
    };
    await invocation.print(
      format({
        subject,
        problems: isFile ? problemsOfFile(problems, subject) : problems,
        offline: isFile ? [] : namesOf(selected.filter(({ presence }) => presence === 'offline')),
        lagging: namesOf(selected.filter(({ name }) => lagging.has(name))),
        unread: namesOf(affected.filter((host) => details.of(host) === undefined)),
        running: fleet.hosts.filter(({ presence }) => presence === 'running').map(problemFiles),
      }),
    );
    await printIgnored(invocation, [...fleet.ignored, ...details.ignored]);
  },
});

function namesOf(hosts: readonly Host[]): readonly string[] {
  return hosts.map(({ name }) => name);
}

/** A file that is up to date everywhere isn't in any details, so its name can't be checked. */
function problemsOfFile(problems: readonly FleetProblem[], subject: string): readonly FleetProblem[] {
  const files = problems.flatMap(({ dest, name = '', ...problem }) =>
    dest === undefined ? [] : [{ ...problem, dest, name }],
  );
  return matchFiles(files, subject);
}

function formatText({ subject, problems, offline, lagging, unread, running }: Explanation): string {
  // Files are often blocked because of a failure on another host.
  const sorted = problems.toSorted((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  const paragraphs = [
    ...sorted.map((problem) => describeProblem(problem, running)),
    ...(offline.length === 0 ? [] : [describeOffline(offline)]),
    ...(lagging.length === 0 ? [] : [describeLagging(lagging)]),
    ...(unread.length === 0
      ? []
      : [[`the problems of ${abbreviateList(unread)} aren't shown: see \`confetctl fleet why HOST\``]]),
  ];
  const none =
    subject === undefined ? 'no host reports a problem' : `${subject}: no host reports a problem with it`;
  return (paragraphs.length > 0 ? paragraphs : [[none]])
    .map((lines) => lines.map((line) => `${printableLine(line)}\n`).join(''))
    .join('\n');
}

function describeLagging(names: readonly string[]): readonly string[] {
  return [
    `${abbreviateList(names)} ${names.length === 1 ? "hasn't" : "haven't"} reported the newest change yet`,
    `  ${PENDING_ADVICE}`,
  ];
}

function describeOffline(names: readonly string[]): readonly string[] {
  const options = names.some((name) => name.startsWith('-')) ? ['--'] : [];
  const operands =
    names.length > MAX_FORGOTTEN ? 'HOST...' : [...options, ...names.map(shellQuote)].join(' ');
  return [
    `${abbreviateList(names)} ${names.length === 1 ? 'is' : 'are'} offline: not running, or cut off from the store`,
    `  to do: start confetd there; if a host no longer exists, run \`confetctl fleet forget ${operands}\``,
  ];
}

function describeProblem(problem: FleetProblem, running: Explanation['running']): readonly string[] {
  const { dest, state, reason, hosts } = problem;
  const hostError = reason.code === 'HookFailed' ? 'a hook fails' : 'the configuration has an error';
  const subject = state === 'blocked' ? 'a hook is blocked' : hostError;
  const heading = dest === undefined ? subject : `${dest} ${state === 'failed' ? state : `is ${state}`}`;
  const lines = reason.message.split('\n').map((line) => `    ${line}`);
  return [
    `${heading} on ${abbreviateList(hosts)}`,
    ...lines,
    `  ${advice(problem, running)}`,
    ...suggestedCommands(problem),
  ];
}

function advice({ dest, state, reason, hosts }: FleetProblem, running: Explanation['running']): string {
  const [host = ''] = hosts;
  if (reason.code === 'HookFailed')
    return `to do: correct its command on ${abbreviateList(hosts)}, or skip the changes that it fails on`;
  if (dest === undefined && state !== 'blocked')
    return `to do: correct conf.d or the template on ${abbreviateList(hosts)}`;
  if (state === 'pending') return PENDING_ADVICE;
  if (dest === undefined || state !== 'failed')
    return `to do: \`confetctl render status\` on ${host} says how to release it`;
  const others = running.filter((dests) => dests?.includes(dest) === false).length;
  if (others > 0)
    return `to do: ${others} other ${others === 1 ? 'host has' : 'hosts have'} no problem with it, so look at ${abbreviateList(hosts)}`;
  const isEverywhere = running.every((dests) => dests !== undefined);
  return `to do: ${isEverywhere ? 'no host accepts the change, so correct or undo it' : 'correct or undo the change'}: see \`confetctl history\` and \`confetctl rollback\``;
}

/**
 * Only the host of a file can explain it or retry it. The reason of a blocked file names the command that releases it.
 */
function suggestedCommands({ dest, state, hosts }: FleetProblem): readonly string[] {
  if (dest === undefined || state === 'pending') return [];
  const verbs = state === 'failed' ? ['why', 'retry'] : ['why'];
  return [
    `  run on ${abbreviateList(hosts)}:`,
    ...verbs.map((verb) => `    confetctl render ${verb} ${shellOperand(dest)}`),
  ];
}

function formatJson({ problems, offline, lagging, unread }: Explanation): string {
  return jsonLine({
    offline,
    lagging,
    omitted: unread,
    problems: problems.map(({ dest = null, state, reason, hosts }) => ({
      dest,
      state,
      reason: reportedReasonJson(reason),
      hosts,
    })),
  });
}
