import type { FleetRequest, Replies } from '../../../fleet/index.ts';
import { formatDuration, messageOf, REPORTS_PERMISSION } from '../../../lib/index.ts';
import { plural, printableLine } from '../../../lib/text/index.ts';
import { failure } from '../../exit-error.ts';
import { abbreviateList } from '../../progress.ts';
import { printUncounted } from '../hosts/request.ts';
import type { Invocation } from '../invocation/command.ts';
import type { Report } from '../invocation/report.ts';
import {
  absentHostsAdvice,
  leaveOut,
  type RepeatedWait,
  waitCommand,
  waitForOthersCommand,
} from '../wait/again.ts';
import { type FleetWait, requestForChange } from '../wait/all-hosts.ts';
import type { RequestedChange } from '../wait/change.ts';
import { hostLines, hostsByMessage } from '../wait/host-lines.ts';
import { awaitInParts, isDone, judgeWait } from '../wait/judge.ts';
import type { WaitResult } from '../wait/report.ts';
import type { GoneKeys } from './gone-keys.ts';
import { describeHosts, type HostDrain, requestDrain } from './request.ts';
import { whyUnverified } from './unverified.ts';

const ADVICE: Readonly<Partial<Record<HostDrain['state'], string>>> = {
  routed:
    'Another key may list the address, or the template may keep it. To drain only some servers, name them with --drain=ADDRESS.',
  unobservable: `Remove that cause if you can: a drain has to observe each load balancer, and needs service = "nginx" or service = "haproxy" for that. If a host balances no load, leave it out with --hosts '!NAME'. Otherwise use --wait, and allow time for the longest request.`,
};

const OPEN_CONNECTIONS =
  'An idle connection counts too, and so does a WebSocket. To end them, stop the server.';

const NEW_SERVER_DOWN =
  "A server that the change puts into service isn't up. Keep the old server running, and repair the new one or undo the change.";

const WITHOUT_CHANGE =
  "`wait --drain` waits only until nginx and HAProxy don't use the address. It succeeds even if they never had it, or if another service still uses it.";

type Drain = FleetWait & { readonly request: FleetRequest<'drain'>; readonly gone?: GoneKeys | undefined };

/**
 * Has every host apply a change and drain servers, prints the result of each, and fails unless that is a success. An
 * error ends with the command that waits again: the previous values are gone, so repeating the change may not.
 */
export async function awaitDrain(invocation: Invocation, report: Report, drain: Drain): Promise<void> {
  const { fleet, request, change, checkout, timeoutMs, strictness } = drain;
  let replies: Replies<'drain'> | undefined;
  const ask = async (part: RequestedChange | undefined): Promise<WaitResult> => {
    // A part is asked as a drain too, because a user may have the permission for that kind of request alone.
    const asked =
      part === undefined || part === change
        ? drain
        : {
            ...drain,
            change: part,
            request: { ...requestForChange(part, fleet.pattern), addresses: request.addresses },
          };
    replies = await requestDrain(invocation, fleet, asked.request, { timeoutMs });
    return describeDrain(invocation, report, asked, replies);
  };
  try {
    const result = await (change === undefined ? ask(undefined) : awaitInParts(change, ask));
    await judgeWait(invocation, report, result, strictness);
  } catch (error) {
    // Waiting again would prolong the outage. The warning has named the backends and the rollback.
    if (replies?.answered.some(({ answer }) => answer.state === 'outage'))
      throw failure("a backend is left without a server that is up: don't stop the server, but put it back");
    const again = { ...request, ...strictness, ...checkout, hosts: fleet.pattern };
    throw failure([messageOf(error), ...nextSteps(invocation, again, replies)].join('\n'));
  }
}

/** Says who can see more of the answers to a drain that has failed, and what to do about absent hosts. */
export function drainAdvice(invocation: Invocation, replies: Replies<'drain'>): readonly string[] {
  const hasSummaries = replies.isSummarized && replies.answered.length + replies.pending.size > 0;
  return [
    ...(hasSummaries ? [`The hosts' whole messages are shown only to ${REPORTS_PERMISSION}`] : []),
    ...absentHostsAdvice(invocation, replies),
  ];
}

/** The last lines of the error of a drain. `replies` is undefined if the hosts couldn't be asked. */
export function nextSteps(
  invocation: Invocation,
  drain: RepeatedWait & Pick<FleetRequest<'drain'>, 'change'>,
  replies: Replies<'drain'> | undefined,
): readonly string[] {
  // The commands leave out the hosts that have no load balancer. Without the keys of the change, such a host can't tell
  // that its files have nothing to do with it.
  const unconcerned =
    replies?.answered.flatMap(({ name, answer }) => (answer.state === 'unconcerned' ? name : [])) ?? [];
  const hosts = (replies && leaveOut(drain.hosts, replies, unconcerned)) ?? drain.hosts;
  const others = replies && waitForOthersCommand(invocation, drain, replies, unconcerned);
  return [
    ...(replies === undefined ? [] : drainAdvice(invocation, replies)),
    ...(drain.change === undefined ? [] : [WITHOUT_CHANGE]),
    `To wait again, run: ${waitCommand(invocation, { ...drain, hosts })}`,
    ...(others === undefined ? [] : [`If no stopped or offline host gets requests, run instead: ${others}`]),
  ];
}

function describeDrain(
  invocation: Invocation,
  report: Report,
  { request, change, gone, timeoutMs }: Drain,
  replies: Replies<'drain'>,
): WaitResult {
  const { addresses } = request;
  const results = describeHosts(replies);
  // The advice for a host that can't be observed refers to the cause, and the hosts' lines may be JSON.
  const namesHosts = results.some(({ state }) => state === 'unobservable');
  const problem = whyUndrained(replies, timeoutMs, { namesHosts });
  const unverified = [
    ...(gone?.unverified ?? []),
    ...(problem === undefined ? whyUnverified(replies, request, gone?.addresses) : []),
  ];
  const printMore = async (): Promise<void> => {
    await report('', { addresses: [...addresses], unverified: [...unverified] });
    await printUncounted(invocation, replies);
    for (const sentence of unverified) await invocation.deps.stderr(`warning: ${printableLine(sentence)}\n`);
  };
  const whyFailed = (): string => {
    const isUnhealthy = [...replies.pending.values()].some(({ applied }) =>
      applied?.findings?.includes('unhealthy'),
    );
    const lines = [
      `${abbreviateList(addresses)} may still be in use: ${problem}`,
      ...(isUnhealthy
        ? [NEW_SERVER_DOWN]
        : new Set(
            results.flatMap(({ state, connections }) =>
              connections ? OPEN_CONNECTIONS : (ADVICE[state] ?? []),
            ),
          )),
    ];
    return lines.map(printableLine).join('\n');
  };
  return {
    revision: request.revision ?? replies.revision - 1,
    hosts: results,
    text: hostLines(results),
    uncounted: replies.uncounted,
    change,
    isInconclusive: problem !== undefined,
    isUnverified: unverified.length > 0,
    printMore,
    whyFailed,
  };
}

/**
 * Undefined if a load balancer has been observed, and all hosts that count are done with the servers. A caller that prints
 * the result of each host turns `namesHosts` off.
 */
export function whyUndrained(
  replies: Replies<'drain'>,
  timeoutMs: number,
  { namesHosts = true } = {},
): string | undefined {
  if (replies.outage !== undefined) return `the store can't be read: ${messageOf(replies.outage)}`;
  const results = describeHosts(replies);
  const open = results.filter((result) => !isDone(result));
  if (open.length > 0) {
    const within = replies.silent.length > 0 ? ` within ${formatDuration(timeoutMs)}` : '';
    const details = namesHosts ? ` (${hostsByMessage(open)})` : '';
    return `${open.length} of ${plural(results.length, 'host')} didn't drain it${within}${details}`;
  }
  if (results.some(({ state }) => state === 'drained')) return undefined;
  return results.length === 0
    ? "connections can't be observed, because no host was counted: check --hosts, and confetd's --report"
    : `connections can't be observed, because no host has a file with service = "nginx" or service = "haproxy"`;
}
