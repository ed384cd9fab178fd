import { type FleetHost, type FleetProblem, groupProblems } from '../../../fleet/index.js';
import { printableLine, shellOperand } from '../../../lib/text/index.js';
import { failure } from '../../exit-error.js';
import { jsonLine } from '../../output/json-line.js';
import { abbreviateList } from '../../progress.js';
import { badArguments, command } from '../command.js';
import { textOrJson } from '../files/words.js';
import { NO_HOSTS, readHosts } from './reports.js';

export const fleetWhy = command({
  synopsis: '[HOST | FILE]',
  description:
    'Shows what has failed, is held or waits: on a host, of a file, or on all hosts, with what a failed command has printed.\n' +
    'Hosts with the same problem are shown together, and what to do depends on whether other hosts have it as well.',
  async run(invocation) {
    const [about, ...more] = invocation.args;
    if (more.length > 0) throw badArguments('fleet why takes one host or file');
    const format = textOrJson(invocation.globals['write-out'], text, json);
    const hosts = await readHosts(await invocation.client());
    if (hosts.length === 0) throw failure(NO_HOSTS);
    const host = hosts.find(({ name }) => name === about);
    const silent = (host === undefined ? hosts : [host]).filter(({ isAlive }) => !isAlive);
    const troubles = groupProblems(hosts).filter(
      ({ dest, hosts: on }) =>
        about === undefined || (host === undefined ? dest === about : on.includes(about)),
    );
    // A file that is in sync everywhere isn't in any report, so its name can't be checked.
    await invocation.print(format(troubles, about === undefined || host !== undefined ? silent : [], about));
  },
});

function text(
  troubles: readonly FleetProblem[],
  silent: readonly FleetHost[],
  about: string | undefined,
): string {
  const gone = silent.map(
    ({ name }) =>
      `${name} is not running, or cut off from the store\n  to do: start its confetd; if the host no longer exists, run \`confetctl fleet forget ${shellOperand(name)}\`\n`,
  );
  // Files are often held because of a failure on another host.
  const sorted = troubles.toSorted((a, b) => Number(b.state === 'failed') - Number(a.state === 'failed'));
  const all = [...sorted.map(describe), ...gone];
  if (all.length > 0) return all.join('\n');
  return about === undefined
    ? 'no host reports a problem\n'
    : `${about}: no host reports a problem with it\n`;
}

const HAPPENED = { failed: 'failed', held: 'is held', waiting: 'is waiting' } as const;

function describe(trouble: FleetProblem): string {
  const { dest, state, reason, hosts } = trouble;
  const what = dest === undefined ? 'the configuration has an error' : `${dest} ${HAPPENED[state]}`;
  const lines = reason.split('\n').map((line) => `    ${line}`);
  return [`${what} on ${abbreviateList(hosts)}`, ...lines, `  ${advice(trouble)}`, ...commands(trouble)]
    .map((line) => `${printableLine(line)}\n`)
    .join('');
}

function advice({ dest, state, hosts, others }: FleetProblem): string {
  const [host = ''] = hosts;
  if (dest === undefined) return `to do: correct conf.d or the template on ${abbreviateList(hosts)}`;
  if (state === 'waiting') return 'to do: `confetctl fleet wait` returns when it is applied';
  if (state === 'held') return `to do: \`confetctl render status\` on ${host} says how to release it`;
  if (others > 0)
    return `to do: ${others} other ${others === 1 ? 'host has' : 'hosts have'} no problem with it, so look at ${abbreviateList(hosts)}`;
  return 'to do: no host accepts the change, so correct or undo it: see `confetctl history` and `confetctl rollback`';
}

/** Only the host of a file can explain it or try it again. The reason of a held file names the command that releases it. */
function commands({ dest, state, hosts }: FleetProblem): readonly string[] {
  if (dest === undefined || state === 'waiting') return [];
  const verbs = state === 'failed' ? ['why', 'retry'] : ['why'];
  return [
    `  run on ${abbreviateList(hosts)}:`,
    ...verbs.map((verb) => `    confetctl render ${verb} ${shellOperand(dest)}`),
  ];
}

function json(troubles: readonly FleetProblem[], silent: readonly FleetHost[]): string {
  return jsonLine({
    silent: silent.map(({ name }) => name),
    troubles: troubles.map(({ dest = null, state, reason, hosts }) => ({ dest, state, reason, hosts })),
  });
}
