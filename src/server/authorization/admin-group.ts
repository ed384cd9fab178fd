import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { Mutex, messageOf } from '../../lib/index.ts';
import { type Clock, withTimeout } from '../../lib/io/index.ts';
import type { Account, ConnectionOwner } from '../../lib/linux/index.ts';
import { clientAddress, UNIX_CLIENT } from '../connection/unix-socket.ts';

export interface AdminGroupDeps {
  readonly clock: Clock;
  /** The user ID of this process. */
  readonly ownUid: number;
  readonly socketOwner: (socket: Socket) => ConnectionOwner;
  /** False on a system that can't name the owner of any TCP connection. */
  readonly namesTcpOwners: () => boolean;
  readonly findAccount: (uid: number) => Promise<Account | undefined>;
  readonly findGroup: (name: string) => Promise<number | undefined>;
}

/** How long a connection waits for the name service (NSS) before it is denied. */
const LOOKUP_TIMEOUT_MS = 3_000;
/** Maximum number of accounts that wait for the name service. */
const MAX_LOOKUPS = 1_000;

const LOG_IN =
  'enable authentication and log in with --user or ETCDCTL_USER, as all scripts and backups by cron then must';
const UNNAMED_OWNER =
  "confetd: this system can't name the account that owns a connection, so local TCP clients aren't served without authentication: run confetctl as the daemon's account, or start confetd with --admin-group '*', which lets every account of this host change all keys";

/**
 * The accounts that may connect from this host without authentication: root, this process's account, and the members of
 * the Unix group that `--admin-group` names, if any.
 */
export class AdminGroup {
  readonly #name: string;
  readonly #deps: AdminGroupDeps;
  /** Lookups in progress, by user ID. Results aren't kept, so a change of the group applies to the next connection. */
  readonly #lookups = new Map<number, Promise<string | undefined>>();
  /** One lookup runs at a time: a name service that hangs must not occupy the threads that write to the disk. */
  readonly #mutex = new Mutex();

  /** `name` is empty if there is no group. */
  constructor(name: string, deps: AdminGroupDeps) {
    this.#name = name;
    this.#deps = deps;
  }

  /**
   * Returns the message with which to deny a client, or undefined for root, this process's account, members of the
   * group, clients with a verified certificate, and other hosts. Never rejects.
   */
  async denial(socket: Socket): Promise<string | undefined> {
    const { clock, ownUid, socketOwner, namesTcpOwners } = this.#deps;
    if ((socket as Partial<TLSSocket>).authorized === true) return undefined;
    const owner = socketOwner(socket);
    if (owner.kind === 'remote') return undefined;
    // On such a system, the mode of a Unix socket decides alone.
    if (owner.kind === 'unknown' && !namesTcpOwners())
      return clientAddress(socket) === UNIX_CLIENT ? undefined : UNNAMED_OWNER;
    if (owner.kind === 'unknown')
      return this.#denialMessage(`the owner of this connection is unknown (${owner.reason})`);
    const { uid } = owner;
    if (uid === 0 || uid === ownUid) return undefined;
    const lookup = this.#lookUpAccount(uid)?.then((denial) => ({ denial }));
    const result = lookup && (await withTimeout(clock, LOOKUP_TIMEOUT_MS, lookup));
    if (result !== undefined) return result.denial;
    return this.#denialMessage(`the name service did not respond in time for user ID ${uid}`);
  }

  /** Queues a membership check, or joins the one in progress. Returns undefined if the queue is full. */
  #lookUpAccount(uid: number): Promise<string | undefined> | undefined {
    const pending = this.#lookups.get(uid);
    if (pending !== undefined || this.#lookups.size >= MAX_LOOKUPS) return pending;
    const lookup = this.#mutex
      .run(() => this.#checkMembership(uid))
      .catch((error: unknown) => this.#denialMessage(messageOf(error)))
      .finally(() => this.#lookups.delete(uid));
    this.#lookups.set(uid, lookup);
    return lookup;
  }

  async #checkMembership(uid: number): Promise<string | undefined> {
    const account = await this.#deps.findAccount(uid);
    if (account === undefined) return this.#denialMessage(`no account has the user ID ${uid}`);
    if (this.#name === '') return this.#denialMessage(`${account.name} isn't one of them`);
    const gid = await this.#deps.findGroup(this.#name);
    if (gid === undefined) return this.#denialMessage("that group doesn't exist");
    return account.groups.includes(gid) ? undefined : this.#denialMessage(`${account.name} isn't one`);
  }

  #denialMessage(reason: string): string {
    // Behind a reverse proxy, the account is the proxy's, so the message offers no command that would add it.
    if (this.#name === '')
      return `confetd: on this host, only root and the daemon's account are served without authentication, and ${reason}: use sudo, or start confetd with --admin-group GROUP to admit a Unix group, or ${LOG_IN}. Members of that group can change all keys, so it must never have the account of a web server or a proxy`;
    return `confetd: on this host, only root and members of the group ${this.#name} are served without authentication, and ${reason}: use sudo, or ${LOG_IN}. Members can change all keys, so add only administrators to that group, never the account of a web server or a proxy`;
  }
}
