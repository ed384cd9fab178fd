import { etcdError, messageOf } from '../../lib/index.js';
import { rateLimitedLog } from '../../lib/io/index.js';
import { MemberAuthenticator } from '../auth/index.js';
import { getMember } from '../cluster/index.js';
import type { Duty, News } from './consensus/events.js';
import { createCore } from './core.js';
import { Defragmentation } from './directory/defragmentation.js';
import { failureOf } from './halt.js';
import { Member } from './member.js';
import { type Opened, openState } from './open-storage.js';
import type { MemberOptions, MemberPorts } from './options.js';
import { Peers } from './peer-handler.js';
import { KnownPeers } from './peers/admission.js';
import { Leases } from './services/leases.js';
import { Membership } from './services/membership.js';
import { tokenLog, Users } from './services/users.js';
import { MemberV2Keys } from './services/v2-keys.js';
import { createServing } from './serving.js';
import { Introduction } from './tasks/attribute-publisher.js';
import { catchUp } from './tasks/catch-up.js';
import { Connections } from './tasks/connections.js';
import { HashCheck } from './tasks/corruption-checker.js';
import { Downgrade } from './tasks/downgrade-monitor.js';
import { Elections } from './tasks/election-monitor.js';
import { LeaseExpiry } from './tasks/lease-expiry.js';
import { MembershipLog } from './tasks/membership-changes.js';
import { Removal } from './tasks/removal.js';
import { Space } from './tasks/storage-monitor.js';

/**
 * Starts a member on its data directory. In a cluster of one, this resolves when the member can serve requests. With
 * other members it may take long until there is a leader, so there it resolves as soon as the member takes part. The
 * caller must hold the directory's lock. Fails with `data_dir`, `wal_corrupt` or `disk`; the message names the file
 * and what to do.
 */
export async function startMember(options: MemberOptions, ports: MemberPorts): Promise<Member> {
  try {
    return await run(await openState(options, ports));
  } catch (error) {
    throw failureOf(error);
  }
}

/**
 * Builds the parts of a member, each from parts that exist already. No callback runs before the end, when the network,
 * the log and the loop start to deliver. Resolves when the member takes part, and rejects if it halts before that.
 */
async function run(opened: Opened): Promise<Member> {
  const { ports, directory } = opened;
  const serving = createServing(createCore(opened));
  const { hello, clock, log, logins, transport, halt, wal, raft, store, auth, loop, proposals } = serving;

  // What handles requests from clients and peers.
  const leases = new Leases(serving);
  const failureLog = rateLimitedLog(log, clock);
  const authenticator = new MemberAuthenticator({ state: auth, logins, log: tokenLog(serving), failureLog });
  const membership = new Membership(serving);

  // What the member does on its own.
  const hashCheck = new HashCheck(serving);
  const duties: readonly Duty[] = [
    new Elections(serving),
    new Connections(serving),
    new Introduction(serving),
    new Downgrade(serving),
    new Space(serving),
    new LeaseExpiry(serving),
    new Removal(serving),
    new MembershipLog(serving),
    serving.statistics,
  ];

  const member = new Member({
    ...serving,
    leases,
    authenticator,
    users: new Users({ ...serving, authenticator }),
    v2: new MemberV2Keys(serving),
    membership,
    defragmentation: new Defragmentation(serving),
    close: async (cleanly) => {
      const reason = etcdError('stopped');
      await loop.stop(reason);
      proposals.failAll(reason);
      hashCheck.stop();
      await transport.close();
      if (cleanly) {
        await store.close();
      } else {
        await store.halt();
        await serving.states.backend.close();
      }
      await wal.close();
    },
  });
  const peerLog = rateLimitedLog(log, clock);
  const knownPeers = new KnownPeers({
    ...serving,
    log: peerLog,
    standing: {
      isRemoved: serving.isRemoved,
      isMember: (id) =>
        getMember(store.table('members'), id) !== undefined || directory.peers.some((peer) => peer.id === id),
    },
    isAlone: serving.isAlone,
    knowsNoMembers: () =>
      directory.identity.joined && directory.peers.length === 0 && serving.members().length === 0,
    isConnected: (id) => transport.isResponsive(id),
    duplicate: ({ memberId, peerUrls }) => {
      const kind = { $case: 'duplicate' as const, value: { peerUrls } };
      transport.call(memberId, { hello, to: memberId, kind }, serving.requestTimeoutMs).catch((error) => {
        log.warn({}, `could not tell a member that another daemon has its identity: ${messageOf(error)}`);
      });
    },
  });
  const { tokenDigest } = directory.identity;
  const peers = new Peers({ ...serving, log: peerLog, knownPeers, membership, leases, tokenDigest });

  await new Promise<void>((takesPart, failed) => {
    halt.hear((reason) => {
      log.error({ code: reason.code }, `the member halts: ${reason.message}`);
      failed(reason);
      ports.halted(reason);
      void member.halt();
    });
    const hear = (news: News): void => {
      for (const duty of duties) duty.hear(news);
      if (news.is === 'members' && raft.status.confState.voters.length > 1) takesPart();
    };
    ports.network.connect(peers);
    transport.setPeers(directory.peers);
    loop.start(hear);
    hashCheck.start();
    hear({ is: 'members' });
    // A joining member can't reach anyone until the leader contacts it.
    if (directory.identity.joined) takesPart();
    void catchUp(serving).then(takesPart);
  });
  return member;
}
