import { ConfetdError, codeOf, type ErrorCode, messageOf } from '../base/errors.js';
import { fieldsOf, parseJson } from '../base/text/json.js';
import { type Clock, sleep } from '../io/clock.js';
import type { ProcessLeases } from '../register/process-leases.js';
import type { RegisterStore } from '../register/types.js';
import { ALIVE, REQUESTS } from './keys.js';
import { Sealer } from './sealed.js';

/** What one host asks another one to do. */
export interface HostRequest {
  readonly call: string;
  readonly arguments: readonly (string | number)[];
  /** Whether the caller has logged in; his permissions were checked by the member that passes the request on. */
  readonly isByUser: boolean;
  /**
   * What the file's template may see according to the host's own answer, for which the caller's permissions were checked.
   * The host compares it, since other users of its store could have forged that answer. Undefined: he may change all files.
   */
  readonly subtrees?: readonly string[];
}

/**
 * The value of a request's key: first the request itself, in the end its result. The result is encrypted for the member
 * that has asked: parts of files are not for everybody who may read the keys of the hosts. The key of the host, which it
 * has put beside its name, shows that nobody else has written the result.
 */
type Message =
  | { readonly state: 'asked'; readonly request: HostRequest; readonly publicKey: string }
  | { readonly state: 'taken' }
  | { readonly state: 'done'; readonly sealed: string };

type Result =
  | { readonly answer?: unknown }
  | { readonly failure: { readonly code: ErrorCode; readonly message: string } };

export interface RequestStore extends RegisterStore {
  /** Reports new values of the keys that begin with `prefix`, from now on. */
  watch(prefix: string, changed: (key: string, value: string) => void): { close(): void };
  /** Whether this version of a key was written by a member of the cluster, not by one of its clients. */
  isByMember(key: string, revision: number): Promise<boolean>;
}

/** Seconds until a request that nobody has taken expires. */
const TTL = 10;
const PATIENCE_MS = 8_000;
/** Requests of one host to all others at the same time, and requests that a host works on. */
const MAX_OPEN = 100;
/** Characters of an answer. */
const MAX_ANSWER = 100_000;

export interface HostRequestsPorts {
  readonly store: RequestStore;
  readonly leases: ProcessLeases;
  readonly clock: Clock;
}

/** Asks other hosts, by keys that they watch. Only for members: a host takes no requests from clients of the store. */
export class HostRequests {
  readonly #ports: HostRequestsPorts;
  readonly #sealer = new Sealer();
  #open = 0;

  constructor(ports: HostRequestsPorts) {
    this.#ports = ports;
  }

  /** Resolves with the answer, or fails as the other host did. */
  async ask(host: string, request: HostRequest): Promise<unknown> {
    if (this.#open >= MAX_OPEN)
      throw new ConfetdError('resource_exhausted', 'confetd: too many requests to other hosts: try again');
    this.#open++;
    try {
      return await this.#ask(host, request);
    } finally {
      this.#open--;
    }
  }

  async #ask(host: string, request: HostRequest): Promise<unknown> {
    const { store, leases, clock } = this.#ports;
    const alive = await store.read(ALIVE + host);
    const absence = `confetd: no host ${host} reports to this cluster now: see \`confetctl fleet status\``;
    if (alive === undefined) throw new ConfetdError('unavailable', absence);
    const lease = leases.next();
    const key = `${REQUESTS}${host}/${lease}`;
    await store.grant(lease, TTL);
    let result: Result | undefined;
    const ended = new AbortController();
    const watching = store.watch(key, (changed, value) => {
      const message = parse(value);
      if (changed !== key || message?.state !== 'done') return;
      try {
        result = JSON.parse(this.#sealer.open(message.sealed, String(alive.value), key)) as Result;
        ended.abort();
      } catch {
        // Somebody else has written it.
      }
    });
    try {
      const message: Message = { state: 'asked', request, publicKey: this.#sealer.publicKey };
      await store.put(key, JSON.stringify(message), lease, 0);
      await sleep(clock, PATIENCE_MS, ended.signal);
    } finally {
      watching.close();
      // Otherwise it expires.
      store.revoke(lease).catch(() => undefined);
    }
    if (result === undefined)
      throw new ConfetdError(
        'deadline_exceeded',
        `confetd: ${host} has not answered within ${PATIENCE_MS / 1_000} s: it may be busy, or run an older version`,
      );
    if ('failure' in result) throw new ConfetdError(result.failure.code, result.failure.message);
    return result.answer;
  }
}

export interface RequestServerPorts {
  readonly store: RequestStore;
  /** Its public key must be the one that the host has reported. */
  readonly sealer: Sealer;
  /** Does what is asked, and resolves with the answer, which must be JSON. */
  readonly perform: (request: HostRequest) => Promise<unknown>;
}

/** Executes the requests to this host, each at most once, and none that has expired. */
export class RequestServer {
  readonly #ports: RequestServerPorts;
  readonly #watching: { close(): void };
  #open = 0;

  constructor(host: string, ports: RequestServerPorts) {
    this.#ports = ports;
    this.#watching = ports.store.watch(REQUESTS + host, (key, value) => {
      if (this.#open >= MAX_OPEN || parse(value)?.state !== 'asked') return;
      this.#open++;
      // If the store can't be reached, the other host gets no answer, and says so.
      void this.#serve(key)
        .catch(() => undefined)
        .then(() => this.#open--);
    });
  }

  close(): void {
    this.#watching.close();
  }

  async #serve(key: string): Promise<void> {
    const { store, sealer } = this.#ports;
    // The key tells whose name it is: a second host of the same name reports as `NAME~2`.
    const alive = await store.read(ALIVE + key.slice(REQUESTS.length, key.lastIndexOf('/')));
    if (String(alive?.value) !== sealer.publicKey) return;
    const asked = await store.read(key);
    const message = parse(String(asked?.value ?? ''));
    if (asked === undefined || message?.state !== 'asked') return;
    if (!(await store.isByMember(key, asked.modRevision))) return;
    const write = (value: Message, modRevision: number) =>
      store.put(key, JSON.stringify(value), asked.lease, modRevision);
    // Fails if the request has expired meanwhile.
    if (!(await write({ state: 'taken' }, asked.modRevision))) return;
    const taken = await store.read(key);
    if (taken === undefined) return;
    const result = JSON.stringify(await this.#result(message.request));
    await write({ state: 'done', sealed: sealer.seal(result, message.publicKey, key) }, taken.modRevision);
  }

  async #result(request: HostRequest): Promise<Result> {
    try {
      const answer = await this.#ports.perform(request);
      if (JSON.stringify(answer ?? null).length <= MAX_ANSWER) return { answer };
      throw new ConfetdError('resource_exhausted', 'confetd: the answer is too long to be passed on');
    } catch (error) {
      return { failure: { code: codeOf(error) ?? 'internal', message: messageOf(error) } };
    }
  }
}

/** Only members and hosts write these keys, so the rest of a message is as it should be. */
function parse(text: string): Message | undefined {
  const message = fieldsOf(parseJson(text));
  return 'state' in message ? (message as Message) : undefined;
}
