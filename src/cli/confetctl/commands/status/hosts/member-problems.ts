// The problems that the store's members report, with the commands that depend on this user's flags and on the hosts.

import type { Client } from '../../../../../client/index.ts';
import { type Host, type HostProblem, isHostOf, type ReportedProblem } from '../../../../../fleet/index.ts';
import { fails } from '../../../../../grading/index.ts';
import { groupsOf, undefinedFor } from '../../../../../lib/index.ts';
import { type ClusterViewResponse, ClusterViewService } from '../../../../../proto/generated/cluster_view.ts';
import type { Member } from '../../../../../proto/generated/etcd_rpc.ts';
import { describeLostMajority, downMembers, type Step } from '../../../../../proto/index.ts';
import type { Invocation } from '../../../invocation/command.ts';
import { readClusterView } from '../../../invocation/majority.ts';
import { type ConnectionContext, forgetCommand, suggest } from '../../../invocation/suggestions.ts';

const TIMEOUT_MS = 1_000;
const ABOUT_OTHERS = ['NoLeader', 'MemberDown', 'MemberNotStarted'];
const START = [
  { text: 'To start confetd on a member', command: 'systemctl start confetd' },
  // The status can't know how another host was set up.
  { text: 'After `confetd-setup --unprivileged`, the unit is confetd-store' },
];

export interface Members {
  readonly view: ClusterViewResponse;
  /** The views of those other members that can be asked at their client URLs. */
  readonly others: readonly ClusterViewResponse[];
  /** The member list. A member that was added, but has never started, has no name. */
  readonly listed: readonly Member[];
}

/** Needs no majority, and never rejects. Undefined if the store doesn't respond, or is etcd. */
export async function readMembers(
  store: Invocation,
  endpoints = store.globals.endpoints,
): Promise<Members | undefined> {
  const view = await readClusterView(store, endpoints);
  if (view === undefined) return undefined;
  return await store
    .createClient(endpoints, TIMEOUT_MS)
    .then((client) => completeView(store, client, view))
    .catch(() => ({ view, others: [], listed: [] }));
}

/** For a store that responds. Undefined only if it is etcd, so that a failed request can't hide a member that is down. */
export async function requireMembers(store: Invocation, client: Client): Promise<Members | undefined> {
  const view = await client.call(ClusterViewService.get, {}, 'read').catch(undefinedFor('unimplemented'));
  return view && (await completeView(store, client, view));
}

async function completeView(store: Invocation, client: Client, view: ClusterViewResponse): Promise<Members> {
  const { members } = await client.memberList(false).catch(() => ({ members: [] }));
  const isAsked = ({ ID, name }: Member): boolean =>
    name !== view.name && view.members.some((one) => one.ID === ID && one.isConnected);
  const asked = members.filter(isAsked);
  const others = await Promise.all(asked.map(({ clientURLs }) => readClusterView(store, clientURLs)));
  return {
    view,
    // A URL such as localhost:2379 may lead to another member.
    others: others.flatMap((other, index) =>
      other !== undefined && other.name === asked[index]?.name ? other : [],
    ),
    listed: members,
  };
}

interface Context {
  readonly hosts: readonly Host[];
  readonly store: ConnectionContext;
  /** Undefined if the endpoint renders no files. */
  readonly daemon: ConnectionContext | undefined;
  /** The user has given --local. */
  readonly isLocal: boolean;
}

/** For --local: the view of the one member that a daemon is, or forwards to, without what is about other members. */
export async function readOwnView(client: Client): Promise<readonly ClusterViewResponse[]> {
  const view = await client
    .withTimeout(TIMEOUT_MS)
    .call(ClusterViewService.get, {}, 'read')
    .catch(() => undefined);
  if (view === undefined) return [];
  return [
    { ...view, problems: view.problems.filter(({ reason }) => !ABOUT_OTHERS.includes(reason?.code ?? '')) },
  ];
}

/** Tells each problem of the members once, with its commands, the most severe first. */
export function memberProblems(
  problems: readonly HostProblem[],
  members: Members | undefined,
  context: Context,
): readonly ReportedProblem[] {
  const groups = groupsOf(problems, ({ subject, reason, scope }) =>
    JSON.stringify([reason.code, subject, scope === 'cluster' || reason.message]),
  );
  const merged = groups.map((group): ReportedProblem => {
    const [first] = group;
    const { host, scope, reason } = first;
    const names = group.map(({ host }) => host).sort();
    const who =
      scope === 'cluster' ? '' : `${names.length === 1 ? 'member' : 'members'} ${names.join(', ')}: `;
    const isSecondHand = scope === 'cluster' && members !== undefined && host !== members.view.name;
    const isError = fails({ reason, isLocal: context.isLocal, isSecondHand }, 'status');
    const steps = [
      ...(reason.steps ?? []).map(({ text }) => ({ text })),
      ...(members ? commandsFor(first, members, context) : []),
    ];
    return {
      ...first,
      state: isError ? 'failed' : 'warning',
      reason: { ...reason, message: who + reason.message, steps },
    };
  });
  return merged.toSorted((a, b) => Number(a.state === 'warning') - Number(b.state === 'warning'));
}

function commandsFor(
  { reason, subject }: ReportedProblem,
  { view, listed }: Members,
  context: Context,
): readonly Step[] {
  const { daemon, store } = context;
  switch (reason.code) {
    case 'NoLeader':
      return [
        ...(describeLostMajority(view) === undefined ? [] : START),
        ...(daemon
          ? [{ text: 'To edit the files of this host by hand meanwhile', command: suggest(daemon, 'pause') }]
          : []),
      ];
    case 'MemberDown':
      return downMembers(view)
        .filter(({ name }) => name === subject)
        .flatMap((member) => [...START, ...retireOrReplace(member, listed, context)]);
    case 'MemberNotStarted':
      return listed
        .filter(({ name }) => name === '')
        .map((member) => ({
          text: `If ${member.peerURLs.join(', ')} is wrong, remove the member, and add it again`,
          command: removeCommand(member, store),
        }));
    default:
      return [];
  }
}

function retireOrReplace(
  member: Pick<Member, 'ID' | 'name'>,
  listed: readonly Member[],
  { hosts, store }: Context,
): readonly Step[] {
  const { ID, name } = member;
  const remove = removeCommand(member, store);
  const host = hosts.find((one) => isHostOf(member, one));
  const forget = host && forgetCommand(store, [host.name]);
  const retire = {
    text: `If ${name}${host && host.name !== name ? ` (${host.name})` : ''} is gone for good${host ? ', and gets no more requests' : ''}`,
    command: forget ? `${remove} && ${forget}` : remove,
  };
  const urls = listed.find((one) => one.ID === ID)?.peerURLs.join();
  if (urls === undefined) return [retire];
  const add = suggest(store, 'member', 'add', name, `--peer-urls=${urls}`, '--auto-promote');
  return [retire, { text: `To replace ${name} instead`, command: `${remove} && ${add}` }];
}

function removeCommand({ ID }: Pick<Member, 'ID'>, store: ConnectionContext): string {
  return suggest(store, 'member', 'remove', ID.toString(16));
}
