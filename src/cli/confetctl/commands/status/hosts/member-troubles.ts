// The troubles of the store's members: a second cluster, a lost majority, members that are down, expiring certificates,
// and failing disks and backups.

import type { Client } from '../../../../../client/index.js';
import {
  describeDownMembers,
  describeLostMajority,
  downMembers,
  type Host,
  isHostOf,
} from '../../../../../fleet/index.js';
import { codeOf } from '../../../../../lib/index.js';
import { DAY_MS, EXPIRES_SOON_MS } from '../../../../../lib/net/index.js';
import { plural } from '../../../../../lib/text/index.js';
import { type ClusterViewResponse, ClusterViewService } from '../../../../../proto/generated/cluster_view.js';
import type { Member } from '../../../../../proto/generated/etcd_rpc.js';
import type { Invocation } from '../../../invocation/command.js';
import { readClusterView } from '../../../invocation/majority.js';
import { type ConnectionContext, forgetCommand, suggest } from '../../../invocation/suggestions.js';
import type { Trouble } from './troubles.js';

const TIMEOUT_MS = 1_000;
const START = 'systemctl start confetd';
/** The status can't know how another host was set up. */
const OTHER_UNIT = { text: 'After `confetd-setup --unprivileged`, the unit is confetd-store' };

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
  const view = await client.call(ClusterViewService.get, {}, 'read').catch((error: unknown) => {
    if (codeOf(error) === 'unimplemented') return undefined;
    throw error;
  });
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
  readonly nowMs: number;
}

/** The most severe first. */
export function memberTroubles({ view, others, listed }: Members, context: Context): readonly Trouble[] {
  const unstarted = listed.filter(({ name }) => name === '');
  const lost = describeLostMajority(view);
  // Without a majority, no member can be removed.
  const absent =
    lost === undefined
      ? [...membersDown(view, listed, context), ...unstarted.map((member) => notStarted(member, context))]
      : [noMajority(lost, context)];
  const views = [view, ...others];
  return [
    ...secondCluster(view),
    ...absent,
    ...failingDisks(views, 'error'),
    ...failingBackups(views, 'error'),
    ...expiringCertificates(views, context.nowMs),
  ];
}

/** The troubles of the one member that a daemon is, or forwards to. A backup fails no health check. Never rejects. */
export async function readOwnTroubles(client: Client): Promise<readonly Trouble[]> {
  const view = client.withTimeout(TIMEOUT_MS).call(ClusterViewService.get, {}, 'read');
  return await view.then(
    (one) => [...secondCluster(one), ...failingDisks([one], 'warning'), ...failingBackups([one], 'warning')],
    () => [],
  );
}

function secondCluster({ name, claimedBy }: ClusterViewResponse): readonly Trouble[] {
  if (claimedBy === '') return [];
  return [
    {
      level: 'error',
      code: 'SecondCluster',
      message: `${name} is a cluster of its own, but another cluster, with a member at ${claimedBy}, takes it for one of its members. Was ${name} reinstalled? Changes in one cluster don't reach the other`,
      steps: [
        {
          text: 'First check which cluster has the right keys. Run this on a member of each',
          command: "confetctl get --prefix ''",
        },
        {
          text: `If the other cluster has them, let ${name} join it, which discards the keys of ${name}: run \`confetctl member remove\` and \`confetctl member add\` there, and follow "Replace one member" in docs/how-to/recover.md`,
        },
        {
          text: `If ${name} has them, stop confetd on the other members, and add them as new ones: see docs/how-to/add-a-host.md`,
        },
      ],
    },
  ];
}

/** A member with a full disk applies changes in memory for a while, and gets only a warning until that ends. */
function failingDisks(views: readonly ClusterViewResponse[], level: Trouble['level']): readonly Trouble[] {
  return views
    .filter(({ diskError }) => diskError !== '')
    .sort((a, b) => a.name.localeCompare(b.name))
    .map(({ name, diskError, isStalled }) => ({
      level: isStalled ? level : 'warning',
      code: isStalled ? 'MemberStalled' : 'MemberDiskFull',
      message: `member ${name}: ${diskError}${isStalled ? '' : ', so this member will soon stop applying changes'}`,
      steps: [{ text: 'Free space on that disk, or repair it. The member then continues by itself' }],
    }));
}

function failingBackups(views: readonly ClusterViewResponse[], level: Trouble['level']): readonly Trouble[] {
  return views
    .filter(({ snapshotError }) => snapshotError !== '')
    .sort((a, b) => a.name.localeCompare(b.name))
    .map(({ name, snapshotError }) => ({
      level,
      code: 'BackupFailed',
      message: `member ${name}: ${snapshotError}`,
      steps: [{ text: 'Remove the cause there. The member tries again within ten minutes' }],
    }));
}

function noMajority(cause: string, { daemon }: Context): Trouble {
  const pause = daemon && {
    text: 'To edit the files of this host by hand meanwhile',
    command: suggest(daemon, 'pause'),
  };
  return {
    level: 'error',
    code: 'NoMajority',
    message: `${cause}, so no key can be changed`,
    steps: [
      { text: 'On each missing member, check the network, and start confetd', command: START },
      OTHER_UNIT,
      ...(pause ? [pause] : []),
      { text: 'If they are lost for good, follow docs/how-to/recover.md' },
    ],
  };
}

function membersDown(
  view: ClusterViewResponse,
  listed: readonly Member[],
  { hosts, store }: Context,
): readonly Trouble[] {
  const message = describeDownMembers(view, hosts);
  if (message === undefined) return [];
  const steps = downMembers(view).flatMap((member) => {
    const { ID, name } = member;
    const remove = removeCommand(member, store);
    const host = hosts.find((one) => isHostOf(member, one));
    const forget = host && forgetCommand(store, [host.name]);
    const retire = {
      text: `If ${name} is gone for good${host ? ', and gets no more requests' : ''}`,
      command: forget ? `${remove} && ${forget}` : remove,
    };
    const urls = listed.find((one) => one.ID === ID)?.peerURLs.join();
    if (urls === undefined) return [retire];
    const add = suggest(store, 'member', 'add', name, `--peer-urls=${urls}`, '--auto-promote');
    return [retire, { text: `To replace ${name} instead`, command: `${remove} && ${add}` }];
  });
  const start = { text: 'Check the network and the log there, and start confetd', command: START };
  return [{ level: 'error', code: 'MemberDown', message, steps: [start, OTHER_UNIT, ...steps] }];
}

function notStarted(member: Member, { store }: Context): Trouble {
  return {
    level: 'error',
    code: 'MemberNotStarted',
    message: `the ${member.isLearner ? 'learner' : 'member'} at ${member.peerURLs.join(', ')} was added, but has never started`,
    steps: [
      { text: 'Start confetd there, as `member add` has said, and check that the members reach each other' },
      {
        text: 'If the address is wrong, remove the member, and add it again',
        command: removeCommand(member, store),
      },
    ],
  };
}

function removeCommand({ ID }: Pick<Member, 'ID'>, store: ConnectionContext): string {
  return suggest(store, 'member', 'remove', ID.toString(16));
}

function expiringCertificates(views: readonly ClusterViewResponse[], nowMs: number): readonly Trouble[] {
  const remainingMs = ({ certificateExpiry }: ClusterViewResponse) => certificateExpiry * 1_000 - nowMs;
  const expiring = views.filter((view) => view.certificateExpiry > 0 && remainingMs(view) < EXPIRES_SOON_MS);
  if (expiring.length === 0) return [];
  const firstMs = Math.min(...expiring.map(remainingMs));
  const names = [...new Set(expiring.map(({ name }) => name))].sort().join(', ');
  const when =
    firstMs < 0
      ? 'has expired, so new connections fail'
      : `expires in ${plural(Math.ceil(firstMs / DAY_MS), 'day')}`;
  return [
    {
      level: firstMs < 0 ? 'error' : 'warning',
      code: 'MemberCertificateExpires',
      message: `certificates of ${names} need renewal: the first ${when}`,
      steps: [
        {
          text: 'Where you ran `certs init`, renew them, and copy them to the hosts',
          command: 'confetctl certs renew',
        },
        {
          text: 'Each member’s log names the file. For the CA, or for your own certificates, see docs/how-to/tls.md',
        },
      ],
    },
  ];
}
