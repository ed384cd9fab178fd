// What the commands that ask all hosts for something have in common.

import type { Client } from '../../../client/index.js';
import {
  type AskOptions,
  askHosts,
  checkMayAsk,
  clientApi,
  type FleetRequest,
  isHostPattern,
  type Replies,
  type RequestKind,
  requestPrefix,
} from '../../../fleet/index.js';
import { codeOf, formatDuration, messageOf, RESERVED_DIRECTORY } from '../../../lib/index.js';
import { plural, printableLine, truncatedList } from '../../../lib/text/index.js';
import { AlarmType } from '../../../proto/generated/etcd_rpc.js';
import { failure } from '../../exit-error.js';
import { labeled } from '../../output/layout.js';
import { abbreviateList, formatElapsed } from '../../progress.js';
import { maxDisplayWidth, padToWidth } from '../../width.js';
import { badArguments, type Invocation } from '../command.js';
import { NO_HOSTS, printIgnored, readHosts } from './reports.js';

/** With more hosts than this, those with the same result share a line. */
const MAX_HOST_LINES = 10;
const MAX_NAMED_HOSTS = 10;

function denial(kind: RequestKind): string {
  return `this user needs permission to read ${RESERVED_DIRECTORY} and to write ${requestPrefix(kind)}, both with --prefix`;
}

/** The fleet before a request. `isAlone`: the endpoint is a single member that renders, and so needs no reports. */
export interface KnownFleet {
  readonly hosts: readonly string[];
  readonly isAlone: boolean;
  readonly members: readonly string[];
}

/** Fails, without writing anything, if a request to the hosts that `pattern` selects couldn't be sent. */
export async function prepareRequest(
  client: Client,
  kind: RequestKind,
  pattern: string,
): Promise<KnownFleet> {
  if (!isHostPattern(pattern))
    throw badArguments(`--hosts ${JSON.stringify(pattern)}: expected globs such as 'web-*,!web-3'`);
  const hosts = (await readHosts(client)).hosts.map(({ name }) => name);
  const { members } = await client.memberList(false);
  const isAlone = hosts.length === 0 && members.length === 1 && (await rendersFiles(client));
  // A single member's own API stands in for the other kinds.
  if (!isAlone || kind !== 'wait')
    await checkMayAsk(clientApi(client), kind).catch(explainUnsent(kind, hosts));
  return { hosts, isAlone, members: members.flatMap(({ name }) => name || []) };
}

function rendersFiles(client: Client): Promise<boolean> {
  return client.renderStatus().then(
    () => true,
    (error: unknown) => codeOf(error) !== 'unimplemented',
  );
}

function explainUnsent(kind: RequestKind, hosts: readonly string[]): (error: unknown) => never {
  return (error) => {
    const reason = codeOf(error) === 'permission_denied' ? denial(kind) : messageOf(error);
    const names = hosts.length === 0 ? 'the hosts' : printableLine(abbreviateList(hosts));
    throw failure(`${names} can't be asked: ${reason}`);
  };
}

/** Sends a request, and collects the answers. */
export async function ask<Kind extends RequestKind>(
  invocation: Invocation,
  { hosts, members }: KnownFleet,
  kind: Kind,
  request: FleetRequest<Kind>,
  options: Omit<AskOptions<Kind>, 'members'>,
): Promise<Replies<Kind>> {
  const { clock, random } = invocation.deps;
  const api = clientApi(await invocation.client());
  return await askHosts(kind, request, { ...options, members }, { api, clock, random }).catch(
    explainUnsent(kind, hosts),
  );
}

/** Sends a request, and shows for which hosts it waits. */
export async function sendRequest<Kind extends RequestKind>(
  invocation: Invocation,
  fleet: KnownFleet,
  kind: Kind,
  request: FleetRequest<Kind>,
  timeoutMs: number,
): Promise<Replies<Kind>> {
  const progress = invocation.progress();
  let awaited: readonly string[] = [];
  const onProgress = ({ silent }: Replies<Kind>): void => {
    awaited = silent.map(({ name }) => name);
  };
  progress.show(
    (elapsedMs) => `waiting for ${abbreviateList(awaited) || 'the hosts'} for ${formatElapsed(elapsedMs)}`,
  );
  return await ask(invocation, fleet, kind, request, { timeoutMs, onProgress }).finally(() =>
    progress.done(),
  );
}

export const OFFLINE_TEXT =
  'offline: not running, or cut off; if the host no longer exists, remove it with `confetctl fleet forget`';
export const NO_ANSWER_TEXT = 'no answer: it is still working, is suspended, or can’t write to the store';

/** Formats a result for each host, in the given order. In a large fleet, the rarest results come last. */
export function hostLines(results: readonly { readonly name: string; readonly message: string }[]): string {
  const rows =
    results.length <= MAX_HOST_LINES
      ? results
      : groupByMessage(results)
          .sort((a, b) => b.names.length - a.names.length)
          .map(({ names, message }) => ({ name: abbreviateList(names), message }));
  const width = maxDisplayWidth(rows.map(({ name }) => name));
  return rows
    .flatMap(({ name, message }) => labeled(padToWidth(name, width), message))
    .map((line) => `${printableLine(line)}\n`)
    .join('');
}

export function groupByMessage(
  results: readonly { readonly name: string; readonly message: string }[],
): { readonly names: readonly string[]; readonly message: string }[] {
  const groups = new Map<string, string[]>();
  for (const { name, message } of results) {
    const names = groups.get(message) ?? [];
    names.push(name);
    groups.set(message, names);
  }
  return [...groups].map(([message, names]) => ({ names, message }));
}

const UNCOUNTED_TEXT = {
  stopped: 'their confetd is stopped',
  removed: 'they have expired, or were removed',
  unreported: 'they are members that don’t report',
  excluded: '--hosts leaves them out',
};

/** Says which hosts and records weren't counted. */
export async function printUncounted(invocation: Invocation, replies: Replies<RequestKind>): Promise<void> {
  const uncounted = replies.uncounted.map(({ name, why }) => ({ name, message: UNCOUNTED_TEXT[why] }));
  for (const { names, message } of groupByMessage(uncounted)) {
    const line = `hosts not counted because ${message}: ${truncatedList(names, MAX_NAMED_HOSTS)}`;
    await invocation.deps.stderr(`${printableLine(line)}\n`);
  }
  await printIgnored(invocation, replies.ignored);
}

/**
 * Fails unless every host that counts has done what it was asked, and there was one. `failed` are those that have
 * answered that they haven't, and `task` completes "hasn't …".
 */
export async function requireAllHosts(
  client: Client,
  { answered, silent, uncounted, outage }: Replies<RequestKind>,
  { failed, task, timeoutMs }: { readonly failed: number; readonly task: string; readonly timeoutMs: number },
): Promise<void> {
  const total = answered.length + silent.length;
  const behind = failed + silent.length;
  if (outage !== undefined)
    throw failure(
      `it isn't known whether all hosts have ${task}: the store can't be read: ${messageOf(outage)}`,
    );
  if (total === 0)
    throw failure(uncounted.length === 0 ? NO_HOSTS : `no host has ${task}, because none was counted`);
  if (behind === 0) return;
  const isLate = silent.some(({ presence }) => presence === 'running');
  const within = isLate ? ` within ${formatDuration(timeoutMs)}` : '';
  const advice = (silent.length > 0 ? await alarmAdvice(client) : undefined) ?? 'see `confetctl fleet why`';
  throw failure(
    `${behind} of ${plural(total, 'host')} ${behind === 1 ? "hasn't" : "haven't"} ${task}${within}: ${advice}`,
  );
}

async function alarmAdvice(client: Client): Promise<string | undefined> {
  const { alarms } = await client.alarm({}).catch(() => ({ alarms: [] }));
  if (alarms.length === 0) return undefined;
  const state = alarms.some(({ alarm }) => alarm === AlarmType.Nospace) ? 'is full' : 'has raised an alarm';
  return `the store ${state}, so hosts can't answer: see \`confetctl alarm list\``;
}
