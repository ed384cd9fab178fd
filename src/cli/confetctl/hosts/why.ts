import { type FleetHost, type FleetProblem, groupProblems } from '../../../fleet/index.js';
import { printableLine, shellOperand } from '../../../lib/text/index.js';
import { STATES } from '../../../proto/index.js';
import { failure } from '../../exit-error.js';
import { jsonLine } from '../../output/json-line.js';
import { textOrJson } from '../../output/printer.js';
import { abbreviateList } from '../../progress.js';
import { badArguments, command } from '../command.js';
import { FILE_HELP, matchFiles } from '../files/selection.js';
import { NO_HOSTS, readHosts, reportedReasonJson } from './reports.js';

export const fleetWhy = command({
  synopsis: '[HOST | FILE]',
  description: `Includes the output of failed commands. Hosts with the same problem are shown together.\n${FILE_HELP}`,
  async run(invocation) {
    const [subject, ...more] = invocation.args;
    if (more.length > 0) throw badArguments('fleet why takes one host or file');
    const format = textOrJson(invocation.globals['write-out'], formatText, formatJson);
    const hosts = await readHosts(await invocation.client());
    if (hosts.length === 0) throw failure(NO_HOSTS);
    const host = hosts.find(({ name }) => name === subject);
    const offline = (host === undefined ? hosts : [host]).filter(({ isAlive }) => !isAlive);
    const problems = selectProblems(groupProblems(hosts), subject, host);
    // A file that is up to date everywhere isn't in any report, so its name can't be checked.
    await invocation.print(
      format(problems, subject === undefined || host !== undefined ? offline : [], subject),
    );
  },
});

function selectProblems(
  problems: readonly FleetProblem[],
  subject: string | undefined,
  host: FleetHost | undefined,
): readonly FleetProblem[] {
  if (subject === undefined) return problems;
  if (host !== undefined) return problems.filter(({ hosts }) => hosts.includes(host.name));
  const files = problems.flatMap(({ dest, name = '', ...problem }) =>
    dest === undefined ? [] : [{ ...problem, dest, name }],
  );
  return matchFiles(files, subject);
}

function formatText(
  problems: readonly FleetProblem[],
  offline: readonly FleetHost[],
  subject: string | undefined,
): string {
  const offlineNotes = offline.map(
    ({ name }) =>
      `${name} is offline: not running, or cut off from the store\n  to do: start its confetd; if the host no longer exists, run \`confetctl fleet forget ${shellOperand(name)}\`\n`,
  );
  // Files are often blocked because of a failure on another host.
  const sorted = problems.toSorted((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  const paragraphs = [...sorted.map(describeProblem), ...offlineNotes];
  if (paragraphs.length > 0) return paragraphs.join('\n');
  return subject === undefined
    ? 'no host reports a problem\n'
    : `${subject}: no host reports a problem with it\n`;
}

function describeProblem(problem: FleetProblem): string {
  const { dest, state, reason, hosts } = problem;
  const hostError = reason.code === 'HookFailed' ? 'a hook fails' : 'the configuration has an error';
  const heading = dest === undefined ? hostError : `${dest} ${state === 'failed' ? state : `is ${state}`}`;
  const lines = reason.message.split('\n').map((line) => `    ${line}`);
  return [
    `${heading} on ${abbreviateList(hosts)}`,
    ...lines,
    `  ${advice(problem)}`,
    ...suggestedCommands(problem),
  ]
    .map((line) => `${printableLine(line)}\n`)
    .join('');
}

function advice({ dest, state, reason, hosts, others }: FleetProblem): string {
  const [host = ''] = hosts;
  if (reason.code === 'HookFailed')
    return `to do: correct its command on ${abbreviateList(hosts)}, or skip the changes that it fails on`;
  if (dest === undefined) return `to do: correct conf.d or the template on ${abbreviateList(hosts)}`;
  if (state === 'pending') return 'to do: `confetctl fleet wait` returns when it is applied';
  if (state !== 'failed') return `to do: \`confetctl render status\` on ${host} says how to release it`;
  if (others > 0)
    return `to do: ${others} other ${others === 1 ? 'host has' : 'hosts have'} no problem with it, so look at ${abbreviateList(hosts)}`;
  return 'to do: no host accepts the change, so correct or undo it: see `confetctl history` and `confetctl rollback`';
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

function formatJson(problems: readonly FleetProblem[], offline: readonly FleetHost[]): string {
  return jsonLine({
    offline: offline.map(({ name }) => name),
    problems: problems.map(({ dest = null, state, reason, hosts }) => ({
      dest,
      state,
      reason: reportedReasonJson(reason),
      hosts,
    })),
  });
}
