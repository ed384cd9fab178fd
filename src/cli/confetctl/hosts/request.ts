// What the commands that ask all hosts for something have in common.

import {
  type AskOptions,
  askHosts,
  clientApi,
  describeMismatch,
  type FleetRequest,
  GRACE_MS,
  type Host,
  hostMatcher,
  isHostOf,
  isHostPattern,
  patternFor,
  type Replies,
  type RequestKind,
  removedMembers,
  requestPrefix,
  scopePrefix,
  speaksOtherProtocol,
  startingHost,
  unmatchedGlobs,
  withoutHosts,
  withoutSuffixes,
} from '../../../fleet/index.ts';
import {
  defer,
  formatDuration,
  groupBy,
  lacksPermission,
  messageOf,
  RESERVED_DIRECTORY,
} from '../../../lib/index.ts';
import { sleep } from '../../../lib/io/index.ts';
import { plural, printableLine, shellQuote, truncatedList } from '../../../lib/text/index.ts';
import { AlarmType, type Member } from '../../../proto/generated/etcd_rpc.ts';
import type { RenderHostResponse } from '../../../proto/generated/render.ts';
import { EXIT, ExitError, failure } from '../../exit-error.ts';
import { abbreviateList, formatElapsed } from '../../progress.ts';
import { packageVersion } from '../../version.ts';
import { badArguments, type Invocation } from '../invocation/command.ts';
import { storeConnection, suggest } from '../invocation/suggestions.ts';
import { endpointHost, hostAt } from './endpoint.ts';
import type { HostFlags } from './flags.ts';
import { withOwnTexts } from './own-texts.ts';
import { NO_HOSTS, printIgnored, readStoredHosts } from './reports.ts';
import { writableScopes } from './request-scopes.ts';

const MAX_NAMED_HOSTS = 10;
const POLL_MS = 500;
const MEMBER_TIMEOUT_MS = 1_000;

/** The fleet before a request. */
export interface KnownFleet
  extends Required<Pick<AskOptions<RequestKind>, 'members' | 'starting' | 'removed' | 'scopes'>> {
  readonly hosts: readonly string[];
  /** Selects the hosts to ask. */
  readonly pattern: string;
}

/** The user lacks a permission for asking the hosts. */
export class RequestDenial extends ExitError {}

/** The pattern for the hosts that the flags --hosts and --local select. */
export async function selectHosts(invocation: Invocation, { hosts, local }: HostFlags): Promise<string> {
  return local ? patternFor([(await endpointHost(invocation)).name]) : hosts;
}

/**
 * Fails, without writing anything, if a request couldn't reach the hosts that `pattern` selects. The host of `daemon`
 * counts even if it has never reported.
 */
export async function prepareRequest(
  invocation: Invocation,
  kind: RequestKind,
  pattern: string,
  daemon = invocation,
): Promise<KnownFleet> {
  if (!isHostPattern(pattern))
    throw badArguments(`--hosts ${JSON.stringify(pattern)}: expected globs such as 'web-*,!web-3'`);
  const client = await invocation.client();
  const own = await hostAt(await daemon.client());
  const isSelected = hostMatcher(pattern);
  if (own?.isOnly === true && !isSelected(own.name))
    throw failure(`--hosts selects no host: the only one is ${printableLine(own.name)}`);

  const explainDenial = (error: unknown): never => {
    throw lacksPermission(error) ? denial(invocation, kind, own !== undefined) : error;
  };
  const readFleet = async () => ({ ...(await readStoredHosts(client)), ...(await client.memberList(false)) });
  const [{ hosts, members }, scopes] = await Promise.all([
    readFleet(),
    writableScopes(invocation, kind),
  ]).catch(explainDenial);
  if (scopes.length === 0) throw denial(invocation, kind, own !== undefined);
  // The members of an external etcd are no hosts.
  const areHosts = members.some((one) => one.name === own?.name || hosts.some((host) => isHostOf(one, host)));
  const asked = areHosts && own?.isOnly !== true ? members : [];
  const { rendering, others } = await askAbsentMembers(invocation, asked, hosts);
  const running = [...(own === undefined ? [] : [own]), ...rendering];
  const unreporting = running.filter(({ name, reports }) => !reports && isSelected(name));
  const names = namesOf([...hosts, ...running]);
  const refuse = (some: readonly { readonly name: string }[], problem: string): Error =>
    unreachable(kind, pattern, namesOf(some), names.filter(isSelected), problem);
  if (unreporting.length > 0)
    throw refuse(
      unreporting,
      `${abbreviateList(namesOf(unreporting))} can't be asked, because confetd runs with --report=false there: remove that flag`,
    );
  const selected = [...hosts, ...running.map(startingHost)].filter(({ name }) => isSelected(name));
  const mismatch = describeMismatch(selected, asker());
  if (mismatch !== undefined) throw refuse(selected.filter(speaksOtherProtocol), mismatch);
  return {
    pattern,
    scopes,
    hosts: names,
    members: asked
      .filter(({ name }) => name !== '' && !others.includes(name))
      .map((member) => (hosts.find((host) => isHostOf(member, host)) ?? member).name),
    starting: running,
    removed: removedMembers(hosts, members),
  };
}

interface AbsentMembers {
  /** The members that run and render files. */
  readonly rendering: readonly RenderHostResponse[];
  /** The names of the members that run without a renderer. */
  readonly others: readonly string[];
}

/**
 * Asks the members that no report shows as running or offline, because the records of a member that has just started
 * are missing, or say that it has stopped. A member that can't be reached is in neither list.
 */
async function askAbsentMembers(
  invocation: Invocation,
  members: readonly Member[],
  hosts: readonly Host[],
): Promise<AbsentMembers> {
  const rendering: RenderHostResponse[] = [];
  const others: string[] = [];
  const ask = async ({ ID, name, clientURLs }: Member): Promise<void> => {
    const client = await invocation.createClient(clientURLs, MEMBER_TIMEOUT_MS);
    using _ = defer(() => client.close());
    // A URL such as localhost:2379 may lead to another member.
    if ((await client.memberList(false)).header?.memberId !== ID) return;
    const host = await hostAt(client);
    if (host === undefined) others.push(name);
    else rendering.push(host);
  };
  const present = hosts.filter(
    ({ presence, summary }) => presence === 'running' || summary?.stopped === false,
  );
  await Promise.allSettled(
    members.filter((member) => !present.some((host) => isHostOf(member, host))).map(ask),
  );
  return { rendering, others };
}

/** Like {@link prepareRequest}, but also fails for a glob that selects no host, once a new host has had time to report. */
export async function prepareWaitRequest(
  invocation: Invocation,
  kind: 'wait' | 'drain',
  selection: string,
  daemon = invocation,
): Promise<KnownFleet> {
  const { clock } = invocation.deps;
  const deadlineMs = clock.monotonicMs() + GRACE_MS;
  for (;;) {
    const fleet = await prepareRequest(invocation, kind, selection, daemon);
    const problem = whyUnmatched(fleet);
    if (problem === undefined) return fleet;
    if (clock.monotonicMs() >= deadlineMs) throw failure(problem);
    await sleep(clock, POLL_MS);
  }
}

/** Names a glob of --hosts that selects no host, as after a typing mistake; undefined if there is none. */
export function whyUnmatched({ pattern, hosts, members }: KnownFleet): string | undefined {
  const globs = pattern === '' ? [] : unmatchedGlobs(pattern, [...hosts, ...members]);
  if (globs.length === 0) return undefined;
  return printableLine(
    `no host that reports matches ${abbreviateList(globs)}: correct --hosts, or start confetd there`,
  );
}

function namesOf(hosts: readonly { readonly name: string }[]): readonly string[] {
  return [...new Set(hosts.map(({ name }) => name))];
}

function denial({ globals, deps }: Invocation, kind: RequestKind, isEndpointHost: boolean): Error {
  // The administrator has other credentials.
  const connection = storeConnection({ globals: { ...globals, user: '', cert: '', key: '' }, deps });
  const grant = (access: string, prefix: string): string =>
    `  ${suggest(connection, 'role', 'grant-permission', 'ROLE', access, prefix, '--prefix')}`;
  const deployRole = [
    'Or, for all that a deployment of the keys below PATH needs:',
    `  ${suggest(connection, 'role', 'add', 'ROLE', '--deploy', 'PATH')}`,
  ];
  const [first = '', ...more] = globals.endpoints;
  const flags = `${more.length === 0 ? '' : `--endpoints ${shellQuote(first)} `}--local`;
  const alternative = isEndpointHost
    ? `To wait only for the endpoint's host, which needs no further permission, add ${flags}`
    : `At an endpoint that renders files, --local waits only for that host, and needs no further permission.`;
  return new RequestDenial(
    EXIT.error,
    [
      'this user may not ask the hosts. An administrator can allow that for a ROLE of the user:',
      grant('read', RESERVED_DIRECTORY),
      // Whoever may pause all hosts needn't be kept from others' requests.
      grant('write', kind === 'control' ? requestPrefix(kind) : scopePrefix(kind, 'ROLE')),
      ...(kind === 'wait' || kind === 'drain' ? deployRole : []),
      ...(kind === 'wait' ? [alternative] : []),
    ].join('\n'),
  );
}

function asker(): string {
  return `confetctl ${packageVersion()}`;
}

/** Adds to a `problem`, which ends with its remedy, how to do without the hosts that have it. */
function unreachable(
  kind: RequestKind,
  pattern: string,
  names: readonly string[],
  selected: readonly string[],
  problem: string,
): Error {
  const others = withoutHosts(
    pattern,
    names,
    selected.filter((name) => !names.includes(name)),
  );
  const remedies = [
    problem,
    ...(others === undefined ? [] : [`ask only the other hosts with --hosts ${shellQuote(others)}`]),
    ...(kind === 'wait' ? ["wait only for the endpoint's host with --local"] : []),
  ];
  return failure(printableLine(remedies.join(', or ')));
}

/** Sends a request to the hosts that `fleet` selects, and collects the answers. */
export async function ask<Kind extends RequestKind>(
  invocation: Invocation,
  { hosts, pattern, ...known }: KnownFleet,
  kind: Kind,
  request: FleetRequest<Kind>,
  options: Omit<AskOptions<Kind>, keyof KnownFleet>,
): Promise<Replies<Kind>> {
  const { clock, random } = invocation.deps;
  const client = await invocation.client();
  const deps = { api: clientApi(client), clock, random };
  // A wait or a drain must go on if `web~2` becomes `web` meanwhile. A control changes hosts, so it selects no others.
  const selection = kind === 'control' ? pattern : withoutSuffixes(pattern);
  // A request that isn't withdrawn at Ctrl-C keeps the hosts busy until it expires.
  const send = (signal: AbortSignal) =>
    askHosts(kind, { ...request, hosts: selection }, { signal, asker: asker(), ...options, ...known }, deps);
  const replies = await invocation.deps.interruptible(send).catch((error: unknown) => {
    throw failure(
      `${printableLine(abbreviateList(hosts)) || 'the hosts'} can't be asked: ${messageOf(error)}`,
    );
  });
  return await withOwnTexts(client, replies);
}

/** Sends a request, and shows for which hosts it waits. */
export async function sendRequest<Kind extends RequestKind>(
  invocation: Invocation,
  fleet: KnownFleet,
  kind: Kind,
  request: FleetRequest<Kind>,
  timeoutMs: number,
  { onProgress: onReplies, hasKeyIn }: Pick<AskOptions<Kind>, 'onProgress' | 'hasKeyIn'> = {},
): Promise<Replies<Kind>> {
  const progress = invocation.progress();
  let awaited: readonly string[] = [];
  const onProgress = (replies: Replies<Kind>): void => {
    awaited = replies.silent.map(({ name }) => name);
    onReplies?.(replies);
  };
  progress.show(
    (elapsedMs) => `waiting for ${abbreviateList(awaited) || 'the hosts'} for ${formatElapsed(elapsedMs)}`,
  );
  return await ask(invocation, fleet, kind, request, { timeoutMs, onProgress, hasKeyIn }).finally(() =>
    progress.done(),
  );
}

/** For a running host that has said nothing until the timeout. Without a report, a mismatch may have gone unnoticed. */
export function noAnswerText({ release, summary }: Host): string {
  const causes = "it is still working, is suspended, or can't write to the store";
  return release === undefined && summary === undefined
    ? `no answer: its confetd may be too old for ${asker()}; otherwise ${causes}`
    : `no answer: ${causes}`;
}

const UNCOUNTED_TEXT = {
  stopped: 'their confetd is stopped',
  removed: 'they have left or expired, or were removed',
  empty: 'they are stopped or offline, and have no file or hook',
  unreported: "they are members that don't report",
  excluded: '--hosts leaves them out',
};

/** Says which hosts and records weren't counted. */
export async function printUncounted(invocation: Invocation, replies: Replies<RequestKind>): Promise<void> {
  for (const [why, hosts] of groupBy(replies.uncounted, ({ why }) => why)) {
    const names = hosts.map(({ name }) => name);
    const line = `hosts not counted because ${UNCOUNTED_TEXT[why]}: ${truncatedList(names, MAX_NAMED_HOSTS)}`;
    await invocation.deps.stderr(`${printableLine(line)}\n`);
  }
  await printIgnored(invocation, replies.ignored);
}

/**
 * Says why it isn't known that every host has done what it was asked. `failed` are those that have answered that they
 * haven't, and `task` completes "hasn't …".
 */
export async function whyIncomplete(
  invocation: Invocation,
  { answered, silent, uncounted, outage }: Replies<RequestKind>,
  { failed, task, timeoutMs }: { readonly failed: number; readonly task: string; readonly timeoutMs: number },
): Promise<string> {
  const total = answered.length + silent.length;
  const behind = failed + silent.length;
  if (outage !== undefined)
    return `it isn't known whether all hosts have ${task}: the store can't be read: ${messageOf(outage)}`;
  if (total === 0) return uncounted.length === 0 ? NO_HOSTS : `no host has ${task}, because none was counted`;
  const isLate = silent.some(({ presence }) => presence === 'running');
  const within = isLate ? ` within ${formatDuration(timeoutMs)}` : '';
  const alarm = silent.length > 0 ? await alarmAdvice(invocation) : undefined;
  // The problems of the hosts that have answered are already printed.
  const advice = alarm ?? (isLate ? `see ${suggest(storeConnection(invocation), 'why')}` : '');
  return `${behind} of ${plural(total, 'host')} ${behind === 1 ? "hasn't" : "haven't"} ${task}${within}${advice && `: ${advice}`}`;
}

async function alarmAdvice(invocation: Invocation): Promise<string | undefined> {
  const client = await invocation.client();
  const { alarms } = await client.alarm({}).catch(() => ({ alarms: [] }));
  if (alarms.length === 0) return undefined;
  const state = alarms.some(({ alarm }) => alarm === AlarmType.Nospace) ? 'is full' : 'has raised an alarm';
  return `the store ${state}, so hosts can't answer: see ${suggest(storeConnection(invocation), 'alarm', 'list')}`;
}
