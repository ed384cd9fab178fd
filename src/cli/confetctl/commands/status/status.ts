import { hidesSomething, problemsOfDaemon } from '../../../../fleet/index.ts';
import { fails } from '../../../../grading/index.ts';
import { flag } from '../../../../lib/flags/index.ts';
import type { RenderStatusResponse } from '../../../../proto/generated/render.ts';
import { mainSteps } from '../../../../proto/index.ts';
import { EXIT, ExitError, failure } from '../../../exit-error.ts';
import { paintIndicators, paintStateCells } from '../../../output/colors.ts';
import { chooseIndicators } from '../../../output/layout.ts';
import { FILE_HELP, matchFiles } from '../../files/selection.ts';
import { LOCAL_FLAG } from '../../hosts/scope.ts';
import { command } from '../../invocation/command.ts';
import { otherProblems } from './files/other-problems.ts';
import { formatFields, formatTable, responseJson } from './files/status.ts';
import { statusText } from './files/status-text.ts';
import { driftText, hostsFields, hostsJson, hostsTable, hostsText } from './hosts/output.ts';
import { type Overview, showOverview } from './hosts/overview.ts';
import { findProblems, joinParagraphs, problemsJson, problemsText, shownBy } from './hosts/problems.ts';
import { isCutOff, isOnDaemon, select } from './hosts/selection.ts';

const DETAILS_LIMIT = { records: 20, bytes: 200_000 };

export const status = command({
  synopsis: '[flags] [FILE | HOOK | HOST]…',
  description:
    'The output has the problems of the cluster, the files and hooks of the host that is asked, and then the other hosts: their states, their problems, and whether their templates or versions differ.\n\n' +
    "The exit code is 1 if a file or hook has failed or is blocked on a running host, if a problem is critical, such as a stale list or a service whose next start would fail, if a rollout is halted, if the cluster has an error such as a member that is down, a second cluster, a backup that fails or a full store, or if the other hosts can't be asked. With --local, the command needs no quorum, and shows each daemon in --endpoints.\n\n" +
    `${FILE_HELP}`,
  examples: [['confetctl status --local', 'check only this host, as in a health check']],
  flags: {
    local: LOCAL_FLAG,
    all: flag.boolean('a line for each file and host, even if there are many'),
  },
  async run(invocation, { local, all }) {
    const { args, deps, globals } = invocation;
    const format = globals['write-out'];
    if (!['simple', 'table', 'json', 'fields'].includes(format))
      throw new ExitError(EXIT.badFeature, 'unsupported output format');
    const indicators = chooseIndicators(deps);
    await showOverview(invocation, { local, limit: DETAILS_LIMIT }, (overview) => {
      const { daemon, clusterProblems, connection } = overview;
      const selection = select(overview, args);
      const own = selectOwn(overview, args);
      const problems = findProblems(overview, selection);
      const { hosts } = selection;
      const incomplete = new Set([...problems.unread, ...problems.truncated]);
      const judged = [
        ...clusterProblems.filter(({ state }) => state !== 'warning'),
        // The daemon may have no report among the hosts'. Its member's entries are among the cluster's.
        ...(daemon ? problemsOfDaemon(daemon.status) : []).filter(
          (one) => !one.scope && selection.includes(one),
        ),
        ...hosts
          .filter(({ host }) => host.presence === 'running')
          .flatMap(({ host, problems, omitted }) => [
            ...problems.filter(selection.includes),
            ...(omitted && incomplete.has(host.name) ? [omitted] : []),
          ]),
      ];
      const check = (): void => {
        if (judged.some((one) => fails(one, 'status'))) throw failure();
      };
      const nowMs = deps.clock.wallMs();
      if (format === 'json')
        return {
          check,
          output: { ...responseJson(own), ...hostsJson(hosts, overview.space), ...problemsJson(problems) },
        };
      const others = own ? otherProblems(own, problems.blockingRollouts) : [];
      // The list of hosts is left out if it would only repeat the daemon's own status.
      const hasMore = hosts.some(
        ({ host, state }) => host.name !== own?.host || state !== host.summary?.state || hidesSomething(own),
      );
      if (format === 'fields')
        return {
          check,
          output:
            (own ? formatFields(own, others, nowMs) : '') + (hasMore ? hostsFields(hosts, problems) : ''),
        };
      const isTable = format === 'table';
      const paragraphs: string[] = [];
      if (daemon !== undefined && own !== undefined)
        paragraphs.push(
          isTable
            ? formatTable(own, others, nowMs, daemon.connection)
            : statusText(own, others, nowMs, indicators, daemon.connection, all),
        );
      if (hasMore) {
        // The lines of the hosts already say what is pending, offline or left out.
        const causes = problems.causes
          .filter(({ occurrences }) => occurrences[0].state !== 'pending')
          .map((cause) => ({ ...cause, steps: mainSteps(cause.steps) }));
        paragraphs.push(
          isTable ? hostsTable(hosts) : hostsText(hosts, indicators, all, own?.host),
          problemsText({ ...problems, causes, offline: [], truncated: [] }, shownBy(own), connection),
          args.length === 0 ? driftText(hosts) : '',
        );
      }
      const paint = isTable ? paintStateCells : paintIndicators(indicators);
      return { check, paint, output: joinParagraphs(paragraphs) };
    });
  },
});

/** The part of the daemon's status that the arguments name; undefined if they name nothing on its host. */
function selectOwn(overview: Overview, args: readonly string[]): RenderStatusResponse | undefined {
  const response = overview.daemon?.status;
  if (response === undefined || args.length === 0) return response;
  if (args.includes(response.host) && !isOnDaemon(overview, response.host)) return response;
  const hooks = response.hooks.filter(({ name }) => args.includes(name));
  const named = args
    .filter((argument) => !hooks.some(({ name }) => name === argument))
    .flatMap((argument) => matchFiles(response.resources, argument));
  if (hooks.length + named.length === 0) return undefined;
  const subjects = new Set([...hooks.map(({ name }) => name), ...named.map(({ dest }) => dest)]);
  const problems = response.problems.filter((one) => subjects.has(one.subject) || isCutOff(one));
  return { ...response, hooks, resources: [...new Set(named)], problems, halts: [] };
}
