import {
  type AnswerMessage,
  type FleetAnswer,
  type FleetRequest,
  type Host,
  type HostDetails,
  type Replies,
  readDetails,
  unreadByAll,
} from '../../../fleet/index.js';
import { byteText, printable } from '../../../lib/text/index.js';
import type { Finding, State, Strictness } from '../../../proto/index.js';
import { cleanKey } from '../../../render/backends/index.js';
import { abbreviateList } from '../../progress.js';
import { type Change, describeUnread, enforceContract, waitRequestOf } from '../change.js';
import type { Invocation } from '../command.js';
import type { Report } from '../report.js';
import { reader } from './reports.js';
import {
  groupByMessage,
  hostLines,
  type KnownFleet,
  NO_ANSWER_TEXT,
  OFFLINE_TEXT,
  printUncounted,
  requireAllHosts,
  sendRequest,
} from './request.js';

/** Bounds the problems, and the warnings, that are printed for all hosts together. */
const MAX_MESSAGES = 20;
/** How much is read to explain why hosts haven't answered. */
const DETAILS_LIMIT = { records: 20, bytes: 200_000 };

type Answered = Replies<'wait'>['answered'];

export interface FleetWait {
  readonly fleet: KnownFleet;
  readonly request: FleetRequest<'wait'>;
  readonly change?: Change;
  readonly timeoutMs: number;
  readonly strictness: Strictness;
}

export function requestForChange(change: Change, hosts: string): FleetRequest<'wait'> {
  const { keys, since } = waitRequestOf(change);
  return { hosts, revision: change.revision, change: { keys: keys.map((key) => byteText(key)), since } };
}

/** Has every host wait as a local `--wait` does, prints the result of each, and fails unless that is a success. */
export async function awaitHosts(
  invocation: Invocation,
  report: Report,
  { fleet, request, change, timeoutMs, strictness }: FleetWait,
): Promise<void> {
  const client = await invocation.client();
  const replies = await sendRequest(invocation, fleet, 'wait', request, timeoutMs);
  const { answered, silent, uncounted } = replies;
  const revision = request.revision ?? replies.revision - 1;
  const late = { hosts: silent.filter(({ presence }) => presence === 'running'), revision: 0 };
  const details = await readDetails(reader(client), late, DETAILS_LIMIT).catch(() => undefined);
  const { compare } = new Intl.Collator('en', { numeric: true });
  const results = [
    ...answered.map(({ name, answer }) => ({ name, ...describeAnswer(answer), answer })),
    ...silent.map((host) => ({
      name: host.name,
      ...describeSilence(host, details?.of(host), request),
      answer: undefined,
    })),
  ].sort((a, b) => compare(a.name, b.name));
  const unread = change && silent.length === 0 ? findUnread(change, request, replies) : undefined;

  await report(hostLines(results), {
    hosts: results.map(({ name, state, message, answer }) => ({
      name,
      state,
      message,
      findings: answer?.findings,
      errors: answer?.problems?.map(messageJson),
      warnings: answer?.warnings?.map(messageJson),
    })),
    uncounted: uncounted.length === 0 ? undefined : uncounted.map(({ name, why }) => ({ name, reason: why })),
    unread,
  });
  await printMessages(invocation, answered);
  await printUncounted(invocation, replies);
  if (unread !== undefined) await invocation.deps.stderr(`warning: ${unread}\n`);

  const failed = answered.filter(({ answer }) => answer.state !== 'up_to_date').length;
  await requireAllHosts(client, replies, { failed, task: `applied revision ${revision}`, timeoutMs });
  enforceFindings(answered, unread, strictness, revision);
}

/** Fails if the findings of the hosts, or a key that is `unread`, are a failure. */
export function enforceFindings(
  answered: Answered,
  unread: string | undefined,
  strictness: Strictness,
  revision: number,
): void {
  const hostsWith = (finding: Finding): string[] =>
    answered.filter(({ answer }) => answer.findings?.includes(finding)).map(({ name }) => name);
  const findings = answered.flatMap(({ answer }) => answer.findings ?? []);
  enforceContract(
    unread === undefined ? findings : [...findings, 'unread'],
    strictness,
    (clause, finding) => {
      const where = finding === 'unread' ? '' : ` on ${printable(abbreviateList(hostsWith(finding)))}`;
      return `revision ${revision} is stored, but ${clause}${where}: see \`confetctl fleet status\``;
    },
  );
}

interface HostResult {
  readonly state: State | 'offline';
  readonly message: string;
}

export function describeAnswer({
  state,
  findings = [],
  problems: [first] = [],
}: FleetAnswer<'wait'>): HostResult {
  if (state !== 'up_to_date')
    return { state, message: `${state}: ${first?.subject || (first?.text.split('\n')[0] ?? '')}` };
  if (findings.includes('skipped')) return { state, message: 'skips a value' };
  const isUnconfirmed = findings.includes('unconfirmed');
  return { state, message: isUnconfirmed ? 'written, but a service is stopped or unverified' : 'up to date' };
}

function describeSilence(
  { presence, summary }: Host,
  details: HostDetails | undefined,
  { digest }: FleetRequest<'wait'>,
): HostResult {
  if (presence === 'offline') return { state: 'offline', message: OFFLINE_TEXT };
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
  change: Change,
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

/** Prints the problems and then the warnings of all hosts on standard error, each once. */
export async function printMessages({ deps }: Invocation, answered: Answered): Promise<void> {
  let more = answered.reduce((most, { answer }) => Math.max(most, answer.more ?? 0), 0);
  for (const [list, label] of [['problems', ''] as const, ['warnings', 'warning: '] as const]) {
    const groups = groupByMessage(
      answered.flatMap(({ name, answer }) =>
        (answer[list] ?? []).map(({ subject, text }) => ({
          name,
          message: subject ? `${subject}: ${text}` : text,
        })),
      ),
    );
    more += Math.max(0, groups.length - MAX_MESSAGES);
    for (const { names, message } of groups.slice(0, MAX_MESSAGES))
      await deps.stderr(`${printable(`${label}${abbreviateList(names)}: ${message}`)}\n`);
  }
  if (more > 0) await deps.stderr(`warning: and at least ${more} more: see confetctl fleet why\n`);
}

function messageJson({ subject, text }: AnswerMessage) {
  return { dest: subject === '' ? null : subject, message: text };
}
