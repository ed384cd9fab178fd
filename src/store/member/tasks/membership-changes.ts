import type { Requester } from '../../../proto/generated/member.js';
import type { Member } from '../../cluster/index.js';
import { formatId } from '../../cluster/index.js';
import type { Duty, News } from '../consensus/events.js';
import type { Serving } from '../serving.js';

const UNAUTHENTICATED_PEERS =
  'authentication is enabled, but the peer port does not require a certificate that only members have: whoever can connect to it, or read its traffic, may be able to pose as a member and bypass users and roles. Use https:// in --listen-peer-urls, with --peer-trusted-ca-file, and with --peer-cert-allowed-cn if that CA also signs for clients; `confetctl certs init` makes all of this';

/**
 * Logs each change of the membership, whether it arrives as an entry or in a snapshot. Warns when a cluster has users,
 * but doesn't authenticate its members.
 */
export class MembershipLog implements Duty {
  readonly #parts: Serving;
  #members: readonly Member[];
  #wasUnprotected = false;

  constructor(parts: Serving) {
    this.#parts = parts;
    this.#members = parts.members();
  }

  hear(news: News): void {
    if (news.is === 'members') this.#logChanges(news.requester);
    const { auth, options, log } = this.#parts;
    const isUnprotected = auth.isEnabled && this.#members.length > 1 && options.peerListener === 'open';
    if (isUnprotected && !this.#wasUnprotected) log.warn({}, UNAUTHENTICATED_PEERS);
    this.#wasUnprotected = isUnprotected;
  }

  #logChanges(requester: Requester | undefined): void {
    const { members, log, nameOf } = this.#parts;
    const before = this.#members;
    this.#members = members();
    const write = ({ id, name, peerUrls, isLearner }: Member, message: string): void => {
      const fields = {
        member: formatId(id),
        name: name || undefined,
        peerUrls: peerUrls.join(),
        learner: isLearner || undefined,
        user: requester?.user || undefined,
        certificate: requester?.certificate || undefined,
        through: requester && nameOf(requester.member),
      };
      log.info(fields, message);
    };
    for (const member of this.#members) {
      const old = before.find(({ id }) => id === member.id);
      if (old === undefined) {
        write(member, 'a member was added');
        continue;
      }
      if (old.isLearner && !member.isLearner) write(member, 'a member was promoted');
      if (old.peerUrls.join() !== member.peerUrls.join()) write(member, 'a member has new peer URLs');
    }
    for (const old of before) {
      if (!this.#members.some(({ id }) => id === old.id)) write(old, 'a member was removed');
    }
  }
}
