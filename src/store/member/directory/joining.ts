import { ConfetdError } from '../../../lib/index.js';
import { sleep } from '../../../lib/io/index.js';
import type { Hello } from '../../../proto/generated/peer.js';
import type { InitialCluster, InitialMember, Member } from '../../cluster/index.js';
import { formatId, samePeerUrls } from '../../cluster/index.js';
import {
  type Answer,
  askAll,
  type Bootstrap,
  type BootstrapPorts,
  refuseSecondLife,
} from './descriptions.js';

/** How long to wait for a member that can describe the cluster. Milliseconds. */
const MAX_WAIT_MS = 60_000;
/** A member that lags behind may not know yet that this one was added. Milliseconds since the first answer. */
const MAX_BEHIND_MS = 5_000;
const FIRST_PAUSE_MS = 100;
const MAX_PAUSE_MS = 2_000;

/** Asks the other members for the identity of the member that was added with these peer URLs. */
export async function join(cluster: InitialCluster, ports: BootstrapPorts, hello: Hello): Promise<Bootstrap> {
  const { self, members } = cluster;
  const others = members.filter(({ name }) => name !== self.name);
  if (others.length === 0) {
    throw new ConfetdError(
      'usage',
      `--initial-cluster-state existing, but --initial-cluster names nobody except ${self.name}: name the members of the cluster too, as \`confetctl member add\` prints them`,
    );
  }
  const { row, clusterId, rows, tokenDigest } = await findSelf(self, others, ports, hello);
  // Only now is the member's ID known, so that the others can be asked whether it has run before.
  const asking = { ...hello, clusterId, memberId: row.id };
  const { answers } = await askAll(ports, others, asking, row.id);
  for (const answer of answers) refuseSecondLife(answer, row.id);
  tellDifferences(cluster, rows, ports);
  const peers = rows
    .filter(({ id }) => id !== row.id && id !== 0n)
    .map(({ id, peerUrls }) => ({ id, peerUrls }));
  return { memberId: row.id, clusterId, entries: [], peers, joined: true, tokenDigest };
}

/** The row of this member, all rows, and the cluster that they belong to. */
interface Found extends Pick<Bootstrap, 'tokenDigest'> {
  readonly row: Member;
  readonly rows: readonly Member[];
  readonly clusterId: bigint;
}

async function findSelf(
  self: InitialMember,
  others: readonly InitialMember[],
  ports: BootstrapPorts,
  hello: Hello,
): Promise<Found> {
  const { clock, log } = ports;
  const beganMs = clock.monotonicMs();
  let answeredMs: number | undefined;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS)) {
    const asked = await askAll(ports, others, hello, 0n);
    const answers = asked.answers.filter(({ description }) => description.members.length > 0);
    const clusterId = commonCluster(answers);
    const nowMs = clock.monotonicMs();
    // A member that lags behind may still list a removed member with these URLs.
    const [answer] = answers.sort((a, b) => b.description.applied - a.description.applied);
    const rows = answer?.description.members ?? [];
    const row = rows.find(({ peerUrls }) => samePeerUrls(peerUrls, self.peerUrls));
    if (answer !== undefined && row !== undefined) {
      refuseOtherName(self, row);
      return { row, rows, clusterId, tokenDigest: answer.description.tokenDigest };
    }
    const [lone] = asked.lone;
    const why = answer
      ? mismatch(self, others, answer)
      : lone && `${lone.name} is the only member of its cluster`;
    if (why !== undefined) {
      answeredMs ??= nowMs;
      if (nowMs - answeredMs >= MAX_BEHIND_MS) throw notAdded(self, why);
    } else if (nowMs - beganMs >= MAX_WAIT_MS) {
      throw new ConfetdError(
        'unavailable',
        `could not retrieve cluster information from ${listed(others)}: nobody there answered in ${MAX_WAIT_MS / 1_000} s; check the URLs in --initial-cluster, and that these members run`,
      );
    }
    log.info(
      { from: listed(others) },
      why === undefined
        ? 'waiting for a member of the cluster that knows this one'
        : 'waiting until the cluster knows of this member',
    );
    await sleep(clock, pauseMs);
  }
}

/** Returns 0n if nobody answered. */
function commonCluster([first, ...answers]: readonly Answer[]): bigint {
  if (first === undefined) return 0n;
  const { clusterId } = first.description;
  const other = answers.find(({ description }) => description.clusterId !== clusterId);
  if (other === undefined) return clusterId;
  throw new ConfetdError(
    'data_dir',
    `--initial-cluster names members of different clusters: ${first.from.name} belongs to ${formatId(clusterId)}, ${other.from.name} to ${formatId(other.description.clusterId)}; name the members of one`,
  );
}

function refuseOtherName({ name, peerUrls }: InitialMember, row: Member): void {
  if (row.name === '' || row.name === name) return;
  throw new ConfetdError(
    'data_dir',
    `${peerUrls.join(', ')} belongs to member ${row.name} (${formatId(row.id)}) of the cluster, but this one is --name ${name}: give it a URL of its own in --initial-advertise-peer-urls and --initial-cluster`,
  );
}

/** How the members in an answer differ from those that this member expects; in etcd's words. */
function mismatch(self: InitialMember, others: readonly InitialMember[], answer: Answer): string {
  const { members } = answer.description;
  const why =
    members.length === others.length + 1
      ? `unmatched member while checking PeerURLs: the cluster knows nobody at ${self.peerUrls.join(', ')}`
      : `member count is unequal: --initial-cluster names ${others.length + 1}, the cluster has ${members.length}`;
  return `${why} (${answer.from.name} lists ${members.map(shown).join(' ')})`;
}

function notAdded(self: InitialMember, why: string): ConfetdError {
  return new ConfetdError(
    'unavailable',
    `${why}; add this member first, at any other: confetctl member add ${self.name} --peer-urls=${self.peerUrls.join(',')}`,
  );
}

/**
 * Logs differences between --initial-cluster and the actual members. They do no harm, because the cluster's own list is
 * used.
 */
function tellDifferences(
  { members }: InitialCluster,
  rows: readonly Member[],
  { log }: BootstrapPorts,
): void {
  const inBoth = members.filter(({ peerUrls }) => rows.some((row) => samePeerUrls(row.peerUrls, peerUrls)));
  if (inBoth.length === members.length && inBoth.length === rows.length) return;
  log.warn(
    { given: listed(members), cluster: rows.map(shown).join(' ') },
    '--initial-cluster differs from the members that the cluster has: the cluster’s own list is used',
  );
}

function listed(members: readonly InitialMember[]): string {
  return members.map(({ name, peerUrls }) => `${name}=${peerUrls.join(',')}`).join(' ');
}

function shown({ id, name, peerUrls }: Member): string {
  return `${name || (id === 0n ? '(unstarted)' : formatId(id))}=${peerUrls.join(',')}`;
}
