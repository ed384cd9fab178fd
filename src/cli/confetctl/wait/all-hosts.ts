import type { Client } from '../../../client/index.ts';
import {
  type FleetRequest,
  type Host,
  type HostDetails,
  type HostWithResources,
  type Replies,
  readDetails,
  readResources,
} from '../../../fleet/index.ts';
import type { Strictness } from '../../../grading/index.ts';
import { byteText } from '../../../lib/text/index.ts';
import { readHosts } from '../hosts/reports.ts';
import {
  type KnownFleet,
  noAnswerText,
  printUncounted,
  sendRequest,
  whyIncomplete,
} from '../hosts/request.ts';
import type { Invocation } from '../invocation/command.ts';
import { absentHostsAdvice, waitForOthersCommand } from './again.ts';
import { keyTestOf, type RequestedChange, waitRequestOf } from './change.ts';
import { EarlyFailures } from './early-failures.ts';
import { hostLines } from './host-lines.ts';
import { type Checkout, describeOtherConfiguration } from './other-configuration.ts';
import { describeAnswer, type HostResult, type WaitResult } from './report.ts';

/** How much is read to explain why hosts haven't answered. */
const DETAILS_LIMIT = { records: 20, bytes: 200_000 };

export interface FleetWait {
  readonly fleet: KnownFleet;
  readonly request: FleetRequest<'wait'>;
  readonly change?: RequestedChange;
  /** The flags from which the request has its digest. */
  readonly checkout?: Checkout | undefined;
  readonly timeoutMs: number;
  readonly strictness: Strictness;
}

export function requestForChange(change: RequestedChange, hosts: string): FleetRequest<'wait'> {
  const { keys, since } = waitRequestOf(change);
  const { revision, skipsHooks, strict } = change;
  return {
    hosts,
    revision,
    ...(strict && { strict }),
    change: { keys: keys.map((key) => byteText(key)), since, ...(skipsHooks && { skipsHooks }) },
  };
}

/** Has every host wait for its files and hooks, and returns the result of each. */
export async function awaitHosts(invocation: Invocation, wait: FleetWait): Promise<WaitResult> {
  const { fleet, request, change, timeoutMs } = wait;
  const failures = new EarlyFailures(invocation);
  const replies = await sendRequest(invocation, fleet, 'wait', request, timeoutMs, {
    onProgress: (soFar) => failures.onResults(describeAnswers(soFar)),
    hasKeyIn: change && keyTestOf(change),
  }).finally(() => failures.close());
  return await describeReplies(invocation, wait, withPendingAnswers(replies));
}

function describeAnswers({ answered }: Replies<'wait'>): readonly HostResult[] {
  return answered.map(({ name, answer }) => ({ name, ...describeAnswer(answer) }));
}

/** A host with a pending answer has applied the change, and its findings say that a server isn't up. */
function withPendingAnswers(replies: Replies<'wait'>): Replies<'wait'> {
  const late = replies.silent.flatMap(({ name }) => {
    const answer = replies.pending.get(name);
    return answer?.findings?.includes('unhealthy')
      ? { name, answer: { ...answer, state: 'up_to_date' as const } }
      : [];
  });
  const silent = replies.silent.filter((host) => !late.some(({ name }) => name === host.name));
  return { ...replies, answered: [...replies.answered, ...late], silent };
}

async function describeReplies(
  invocation: Invocation,
  { request, change, checkout, timeoutMs, strictness }: FleetWait,
  replies: Replies<'wait'>,
): Promise<WaitResult> {
  const client = await invocation.client();
  const { answered, silent, uncounted } = replies;
  const revision = request.revision ?? replies.revision - 1;
  const late = await readLateHosts(client, silent, request).catch(() => undefined);
  const { compare } = new Intl.Collator('en', { numeric: true });
  const hosts = [
    ...describeAnswers(replies),
    ...silent.map((host) => ({
      name: host.name,
      ...describeSilence(host, late?.get(host.name), request, checkout),
    })),
  ].sort((a, b) => compare(a.name, b.name));
  const failed = answered.filter(({ answer }) => answer.state !== 'up_to_date').length;
  const task = change?.since === undefined ? `applied revision ${revision}` : 'applied it';
  return {
    revision,
    hosts,
    text: hostLines(hosts),
    uncounted,
    change,
    isInconclusive: replies.outage !== undefined,
    printMore: () => printUncounted(invocation, replies),
    whyFailed: async () => {
      const others = waitForOthersCommand(invocation, { ...request, ...strictness, ...checkout }, replies);
      return [
        await whyIncomplete(invocation, replies, { failed, task, timeoutMs }),
        ...absentHostsAdvice(invocation, replies),
        ...(others === undefined ? [] : [`To wait only for the other hosts, run: ${others}`]),
      ].join('\n');
    },
  };
}

interface LastReport {
  readonly summary: Host['summary'];
  readonly details: HostDetails | undefined;
  /** Only if the wait is for a configuration. */
  readonly resources: HostWithResources['resources'];
}

/** By name, the reports of the hosts that run, but haven't answered. */
async function readLateHosts(
  client: Client,
  silent: readonly Host[],
  { digest }: FleetRequest<'wait'>,
): Promise<ReadonlyMap<string, LastReport>> {
  const names = new Set(silent.filter(({ presence }) => presence === 'running').map(({ name }) => name));
  if (names.size === 0) return new Map();
  const fleet = await readHosts(client);
  const hosts = fleet.hosts.filter(({ name }) => names.has(name));
  const details = await readDetails(client, { ...fleet, hosts }, DETAILS_LIMIT);
  const resources = digest === undefined ? undefined : await readResources(client, { ...fleet, hosts });
  return new Map(
    hosts.map((host) => [
      host.name,
      { summary: host.summary, details: details.of(host), resources: resources?.of(host) },
    ]),
  );
}

function describeSilence(
  host: Host,
  report: LastReport | undefined,
  { digest }: FleetRequest<'wait'>,
  checkout: Checkout | undefined,
): Omit<HostResult, 'name'> {
  const { presence } = host;
  if (presence === 'stopped')
    return { state: 'offline', message: 'stopped: the services may still run with the old files' };
  if (presence === 'offline') return { state: 'offline', message: 'offline: not running, or cut off' };
  const { summary, details, resources } = report ?? {};
  if (digest !== undefined && summary !== undefined && summary.digest !== digest)
    return {
      state: 'pending',
      message: `pending: has the configuration ${summary.digest}, not ${digest}: ${describeOtherConfiguration(resources, checkout)}`,
    };
  const entry =
    details?.list.find(({ state, reason }) => state === 'pending' && !reason.isOptional) ??
    details?.list.find(({ dest, subject, state }) => !dest && subject === undefined && state === 'failed');
  const reason = entry && [entry.dest, entry.reason.message].filter(Boolean).join(': ');
  const message =
    reason === undefined ? noAnswerText(host) : `no answer; last report: ${reason.split('\n')[0]}`;
  return { state: 'pending', message };
}
