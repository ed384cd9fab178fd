import { flag } from '../../../../lib/flags/index.ts';
import { colored, printableLines } from '../../../../lib/text/index.ts';
import { paintIndicators } from '../../../output/colors.ts';
import { chooseIndicators } from '../../../output/layout.ts';
import { textOrJson } from '../../../output/printer.ts';
import { abbreviateList } from '../../../progress.ts';
import type { AskedDaemon } from '../../files/endpoints.ts';
import { matchFiles } from '../../files/selection.ts';
import { LOCAL_FLAG } from '../../hosts/scope.ts';
import { badArguments, command } from '../../invocation/command.ts';
import { explain, mostSevere } from './explanation/explain.ts';
import { otherProblems } from './files/other-problems.ts';
import { responseJson } from './files/status.ts';
import { statusText } from './files/status-text.ts';
import { type HostStatus, showOverview } from './hosts/overview.ts';
import {
  findProblems,
  type IsShown,
  joinParagraphs,
  problemsJson,
  problemsText,
  shownBy,
} from './hosts/problems.ts';
import { isCutOff, isOnDaemon, select } from './hosts/selection.ts';

const DETAILS_LIMIT = { records: 100, bytes: 2_000_000 };

export const why = command({
  synopsis: '[flags] [FILE | HOOK | HOST]',
  description:
    'FILE is the path of a file, or the name of its resource. The output shows which keys the file reads, which change caused its last render, and what happened in the latest attempts to update it.\n\n' +
    'For a HOOK, such as notify#1, the output shows its state, its keys, which changes it has processed, and what its last run printed. Without an argument, the command explains the most severe problem.\n\n' +
    "These details come from the host that is asked. The remaining problems of all hosts follow. The exit code is 1 if the other hosts can't be asked.",
  flags: {
    local: LOCAL_FLAG,
    limit: flag.integer('maximum number of entries in each list', { default: 20, min: 0, max: 10_000 }),
    reveal: flag.boolean(
      'show the applied, rejected or waiting diff, and what is redacted because it is sensitive; for root on the host of the file',
    ),
  },
  async run(invocation, { local, limit, reveal }) {
    const { args, deps } = invocation;
    const [argument, ...more] = args;
    if (argument === '') throw badArguments('why needs the path of a file');
    if (more.length > 0) throw badArguments('why takes one file, hook or host');
    const isJson = textOrJson(invocation.globals['write-out'], false, true);

    /** Explains a file or a hook, by default the one with the most severe problem. If there is none, shows the status. */
    const explainOwn = async (daemon: AskedDaemon, name = mostSevere(daemon.status)) => {
      const { status, connection } = daemon;
      if (name === undefined) {
        const indicators = chooseIndicators(deps);
        const text = statusText(status, otherProblems(status), deps.clock.wallMs(), indicators, connection);
        const paint = paintIndicators(indicators);
        return { output: isJson ? responseJson(status) : text, paint, isShown: shownBy(status) };
      }
      const dests = [name, ...matchFiles(status.resources, name).map(({ dest }) => dest)];
      const isShown: IsShown = (one) =>
        one.host === status.host && (dests.includes(one.dest) || isCutOff(one));
      const output = await explain(daemon, name, { limit, reveal, isJson }, deps.clock);
      // Only the lines of a diff begin with a sign.
      return { output, paint: colored, isShown };
    };

    await showOverview(invocation, { local, limit: DETAILS_LIMIT }, async (overview) => {
      const { daemon, hosts, isComplete, connection } = overview;
      const isAlone = isComplete && hosts.every(({ host }) => host.name === daemon?.status.host);
      const isHere = argument !== undefined && isOnDaemon(overview, argument);
      const isWholeHost = !isHere && (argument === undefined || argument === daemon?.status.host);
      // The only host is also asked for a name that it doesn't list, because it can say what is wrong with the name.
      const own =
        daemon !== undefined && (isWholeHost || isHere || isAlone)
          ? await explainOwn(daemon, isWholeHost ? undefined : argument)
          : undefined;
      const selection = local ? { hosts: [], includes: () => false } : select(overview, args);
      const problems = findProblems(overview, selection);
      const output = own?.output ?? (isJson ? {} : '');
      if (typeof output !== 'string') return { output: { ...output, ...problemsJson(problems) } };
      const text = problemsText(problems, own?.isShown ?? shownBy(undefined), connection);
      const none =
        describeStopped(selection.hosts) ??
        `no ${own ? 'other ' : ''}host reports a problem${argument === undefined ? '' : ` with ${argument}`}\n`;
      return {
        output: joinParagraphs([output, text || (isAlone || !isComplete ? '' : none)]),
        paint: own?.paint,
      };
    });
  },
});

/** Stopped hosts report no problems, whatever their state. Undefined unless all of these hosts are stopped. */
function describeStopped(hosts: readonly HostStatus[]): string | undefined {
  if (hosts.length === 0 || hosts.some(({ state }) => state !== 'stopped')) return undefined;
  const names = abbreviateList(hosts.map(({ host }) => host.name));
  return printableLines([`confetd is stopped on ${names}, so no file is updated there`]);
}
