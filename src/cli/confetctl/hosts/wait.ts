import type { Client } from '../../../client/index.js';
import {
  type AnswerMessage,
  type FleetAnswer,
  type FleetRequest,
  groupByCause,
  type Host,
  type HostDetails,
  type Replies,
  readDetails,
  unreadByAll,
} from '../../../fleet/index.js';
import { messageOf } from '../../../lib/index.js';
import { byteText, printable } from '../../../lib/text/index.js';
import type { State } from '../../../proto/index.js';
import { cleanKey } from '../../../render/backends/index.js';
import type { Finding, Strictness } from '../../../success/index.js';
import { failure } from '../../exit-error.js';
import { abbreviateList } from '../../progress.js';
import { describeUnread, enforceContract, type RequestedChange, waitRequestOf } from '../change.js';
import type { Invocation } from '../command.js';
import type { Report } from '../report.js';
import { causeLines, storeConnection, suggest } from '../suggestions.js';
import { ENDPOINT } from './endpoint.js';
import { reader, readHosts, reportedReasonJson } from './reports.js';
import {
  hostLines,
  type KnownFleet,
  NO_ANSWER_TEXT,
  printUncounted,
  requireAllHosts,
  sendRequest,
} from './request.js';
import { absentHostsAdvice } from './wait-again.js';

/** Bounds the causes that are printed for all hosts together. */
const MAX_CAUSES = 10;
/** How much is read to explain why hosts haven't answered. */
const DETAILS_LIMIT = { records: 20, bytes: 200_000 };

type Answered = Replies<'wait'>['answered'];

export interface FleetWait {
  readonly fleet: KnownFleet;
  readonly request: FleetRequest<'wait'>;
  readonly change?: RequestedChange;
  /** The directory whose digest the request has. */
  readonly confdir?: string;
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

/** Has every host wait for its files and hooks, prints the result of each, and fails unless that is a success. */
export async function awaitHosts(invocation: Invocation, report: Report, wait: FleetWait): Promise<void> {
  const replies = await sendRequest(invocation, wait.fleet, 'wait', wait.request, wait.timeoutMs);
  await judgeReplies(invocation, report, wait, withPendingAnswers(replies));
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

export async function judgeReplies(
  invocation: Invocation,
  report: Report,
  { request, change, confdir, timeoutMs, strictness }: Omit<FleetWait, 'fleet'>,
  replies: Replies<'wait'>,
): Promise<void> {
  const client = await invocation.client();
  const { answered, silent, uncounted } = replies;
  const revision = request.revision ?? replies.revision - 1;
  const late = await readLateHosts(client, silent).catch(() => undefined);
  const { compare } = new Intl.Collator('en', { numeric: true });
  const results = [
    ...answered.map(({ name, answer }) => ({ name, ...describeAnswer(answer), answer })),
    ...silent.map((host) => ({
      name: host.name,
      ...describeSilence(host, late?.get(host.name), request),
      answer: undefined,
    })),
  ].sort((a, b) => compare(a.name, b.name));
  const unread = change && silent.length === 0 ? findUnread(change, request, replies) : undefined;

  await report(hostLines(results), {
    hosts: results.map(({ name, state, message, answer }) => ({
      name,
      state,
      message,
      activation: answer?.activation,
      findings: answer?.findings,
      errors: answer?.problems?.map(messageJson),
      warnings: answer?.warnings?.map(messageJson),
    })),
    uncounted: uncounted.length === 0 ? undefined : uncounted.map(({ name, why }) => ({ name, reason: why })),
    unread,
  });
  await printCauses(invocation, request, answered);
  await printUncounted(invocation, replies);
  if (unread !== undefined) await invocation.deps.stderr(`warning: ${unread}\n`);

  const failed = answered.filter(({ answer }) => answer.state !== 'up_to_date').length;
  const task = change?.since === undefined ? `applied revision ${revision}` : 'applied it';
  await requireAllHosts(invocation, replies, { failed, task, timeoutMs }).catch((error: unknown) => {
    const advice = absentHostsAdvice(invocation, { ...request, ...strictness, confdir }, replies);
    throw failure([messageOf(error), ...advice].join('\n'));
  });
  enforceFindings(answered, unread, strictness);
}

/** Fails if the findings of the hosts, or a key that is `unread`, are a failure. */
export function enforceFindings(
  answered: Answered,
  unread: string | undefined,
  strictness: Strictness,
): void {
  const hostsWith = (finding: Finding): string[] =>
    answered.filter(({ answer }) => answer.findings?.includes(finding)).map(({ name }) => name);
  const findings = answered.flatMap(({ answer }) => answer.findings ?? []);
  enforceContract(
    unread === undefined ? findings : [...findings, 'unread'],
    strictness,
    (clause, finding) => {
      const where = finding === 'unread' ? '' : ` on ${printable(abbreviateList(hostsWith(finding)))}`;
      return `${clause}${where}`;
    },
  );
}

interface HostResult {
  readonly state: State | 'offline';
  readonly message: string;
}

export function describeAnswer({
  state,
  activation,
  findings = [],
  problems: [first] = [],
}: FleetAnswer<'wait'>): HostResult {
  if (state !== 'up_to_date')
    return { state, message: `${state}: ${first?.dest || (first?.reason.message.split('\n')[0] ?? '')}` };
  if (findings.includes('skipped')) return { state, message: 'written, but skips a value' };
  if (findings.includes('unhealthy')) return { state, message: 'loaded, but a server isn’t up' };
  if (findings.includes('stale')) return { state, message: 'written, but a list is stale' };
  const success = activation === undefined ? 'up to date' : `up to date (${activation})`;
  const isUnconfirmed = findings.includes('unconfirmed');
  return { state, message: isUnconfirmed ? 'written, but a service is stopped or unverified' : success };
}

interface LastReport {
  readonly summary: Host['summary'];
  readonly details: HostDetails | undefined;
}

/** By name, the reports of the hosts that run, but haven't answered. */
async function readLateHosts(
  client: Client,
  silent: readonly Host[],
): Promise<ReadonlyMap<string, LastReport>> {
  const names = new Set(silent.filter(({ presence }) => presence === 'running').map(({ name }) => name));
  if (names.size === 0) return new Map();
  const fleet = await readHosts(client);
  const hosts = fleet.hosts.filter(({ name }) => names.has(name));
  const details = await readDetails(reader(client), { ...fleet, hosts }, DETAILS_LIMIT);
  return new Map(hosts.map((host) => [host.name, { summary: host.summary, details: details.of(host) }]));
}

function describeSilence(
  { presence }: Host,
  report: LastReport | undefined,
  { digest }: FleetRequest<'wait'>,
): HostResult {
  if (presence === 'offline') return { state: 'offline', message: 'offline: not running, or cut off' };
  const { summary, details } = report ?? {};
  if (digest !== undefined && summary !== undefined && summary.digest !== digest)
    return { state: 'pending', message: `pending: has the configuration ${summary.digest}, not ${digest}` };
  const hooks = details?.hooks.map(({ name, ...hook }) => ({ dest: name, ...hook })) ?? [];
  const pending = [...(details?.files ?? []), ...hooks].find(({ state }) => state === 'pending');
  const reason = pending === undefined ? details?.errors[0] : `${pending.dest}: ${pending.reason.message}`;
  const message = reason === undefined ? NO_ANSWER_TEXT : `no answer; last report: ${reason.split('\n')[0]}`;
  return { state: 'pending', message };
}

/** A key is unread only if no host reads it. */
export function findUnread(
  change: RequestedChange,
  request: FleetRequest<'wait'>,
  { answered, uncounted }: Pick<Replies<'wait'>, 'answered' | 'uncounted'>,
): string | undefined {
  if (answered.length === 0) return undefined;
  const answers = answered.map(({ answer }) => answer);
  const unreadKeys = [...new Set(unreadByAll(request.change?.keys ?? [], answers).map(cleanKey))];
  const where = uncounted.length === 0 ? 'on any host' : 'on any host that was counted';
  return describeUnread(
    change,
    { unread: answers.every(({ unread }) => unread === true), unreadKeys },
    where,
  );
}

/** Prints on standard error what the hosts have found: each cause once, with its hosts and its next steps. */
export async function printCauses(
  invocation: Invocation,
  { hosts }: FleetRequest<'wait'>,
  answered: Answered,
): Promise<void> {
  const { deps } = invocation;
  const causes = groupByCause(
    answered.flatMap(({ name, answer: { problems = [], warnings = [] } }) =>
      [...problems, ...warnings].map((one) => ({ ...one, host: hosts === ENDPOINT ? '' : name })),
    ),
  );
  for (const cause of causes.slice(0, MAX_CAUSES))
    await deps.stderr(`${causeLines(cause, storeConnection(invocation)).join('\n')}\n`);
  const unlisted = answered.reduce((most, { answer }) => Math.max(most, answer.more ?? 0), 0);
  const more = unlisted + Math.max(0, causes.length - MAX_CAUSES);
  if (more > 0)
    await deps.stderr(
      `warning: and at least ${more} more: see ${suggest(storeConnection(invocation), 'why')}\n`,
    );
}

function messageJson({ dest, state, reason }: AnswerMessage) {
  return {
    dest: dest === '' ? null : dest,
    state: state === 'warning' ? null : state,
    reason: reportedReasonJson(reason),
  };
}
