import { ConfetdError, codeOf, messageOf } from '../../../lib/index.js';
import type { Clock, Log } from '../../../lib/io/index.js';
import { type Description, type Hello, type PeerResponse, Refusal } from '../../../proto/generated/peer.js';
import type { Entry } from '../../../proto/generated/raft.js';
import type { InitialMember } from '../../cluster/index.js';
import { formatId } from '../../cluster/index.js';
import type { Peer, PeerNetwork } from '../../transport/index.js';
import { howToReplace } from './errors.js';
import type { DirectoryIdentity } from './identity.js';

/** What a new member starts with. */
export interface Bootstrap extends Omit<DirectoryIdentity, 'instance'> {
  /** The first entries of its log, committed. Empty for a member that joins: it receives the log from the others. */
  readonly entries: Entry[];
  /** Peers to contact until the member's own table has the members. */
  readonly peers: readonly Peer[];
}

export interface BootstrapPorts {
  readonly network: Pick<PeerNetwork, 'call'>;
  readonly clock: Clock;
  readonly log: Log;
}

/** A running member answers at once; one that is down must not delay a start. */
const ASK_TIMEOUT_MS = 2_000;

/** A member named in --initial-cluster, which may be able to describe the cluster. */
export type Informant = Pick<InitialMember, 'name' | 'peerUrls'>;

export interface Answer {
  readonly from: Informant;
  readonly description: Description;
}

export interface Answers {
  readonly answers: readonly Answer[];
  /** Lone members, which describe nothing. They refuse with `failed_precondition`. */
  readonly lone: readonly Informant[];
}

/**
 * Asks all of them at the same time who they are and what they know of member `about` (0: none). Members that are down,
 * still starting, or not part of a cluster yet are left out. Each URL gets {@link ASK_TIMEOUT_MS}.
 */
export async function askAll(
  ports: BootstrapPorts,
  informants: readonly Informant[],
  hello: Hello,
  about: bigint,
): Promise<Answers> {
  const results = await Promise.all(
    informants.map(async (from) => ({ from, description: await ask(ports, from, hello, about) })),
  );
  return {
    answers: results.filter((result): result is Answer => typeof result.description === 'object'),
    lone: results.filter(({ description }) => description === 'alone').map(({ from }) => from),
  };
}

async function ask(
  { network, log }: BootstrapPorts,
  { name, peerUrls }: Informant,
  hello: Hello,
  about: bigint,
): Promise<Description | 'alone' | undefined> {
  for (const url of peerUrls) {
    try {
      const request = { hello, to: 0n, kind: { $case: 'describe', value: { about } } } as const;
      const description = descriptionOf(await network.call(url, request, ASK_TIMEOUT_MS));
      if (description !== undefined) return description;
      log.debug({ name, url }, 'a member queried about the cluster is still starting');
    } catch (error) {
      if (codeOf(error) === 'failed_precondition') return 'alone';
      log.debug(
        { name, url, reason: messageOf(error) },
        'a member queried about the cluster does not respond',
      );
    }
  }
  return undefined;
}

function descriptionOf({ refusal, error, kind }: PeerResponse): Description | undefined {
  if (refusal !== Refusal.ADMITTED || error !== undefined || kind?.$case !== 'description') return undefined;
  return kind.value;
}

/**
 * A member whose directory was lost has forgotten its votes: with an empty one it could vote twice in a term, and two
 * leaders would acknowledge different writes (known as amnesia).
 */
export function refuseSecondLife({ from, description }: Answer, id: bigint): void {
  const { otherInstance, removed } = description;
  const who = formatId(id);
  if (removed) {
    throw new ConfetdError(
      'data_dir',
      `this member (${who}) was removed from the cluster, says ${from.name}: to bring the host back, \`confetctl member add\` it anew and start it with --initial-cluster-state existing`,
    );
  }
  if (otherInstance) {
    throw new ConfetdError(
      'data_dir',
      `member ${who} has already been bootstrapped: ${from.name} has met it with another data directory, and with an empty one it could vote twice. Restore the previous data directory; or ${howToReplace(id)}`,
    );
  }
}
