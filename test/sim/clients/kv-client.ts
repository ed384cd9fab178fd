import type { ConfetdError } from '../../../src/lib/errors.ts';
import { sleep } from '../../../src/lib/io/clock.ts';
import type { Thenable } from '../../../src/lib/thenable.ts';
import type { RangeResponse } from '../../../src/proto/generated/etcd_rpc.ts';
import type { Member } from '../../../src/store/member/member.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import {
  describeRequest,
  hasWritten,
  type Operation,
  type Request,
  type Response,
  revisionOf,
} from '../check/operation.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import { type Reply, RpcClient } from './rpc-client.ts';
import { type ClientView, randomRequest } from './workload.ts';

const MAX_TIMEOUT_MS = 8_000;
/** Delay after a refused connection. */
const RECONNECT_DELAY_MS = 150;

/** Errors that guarantee that the request had no effect. After any other error the outcome is unknown. */
const REJECTION_CODES = new Set(['not_found', 'out_of_range', 'invalid_argument', 'failed_precondition']);

/** One client: it sends one request after another, to the same member for a while, and remembers what it has seen. */
export class KvClient {
  readonly #world: World;
  readonly #name: string;
  readonly #generate: typeof randomRequest;
  readonly #prng: Prng;
  readonly #rpc: RpcClient;
  readonly #view: ClientView = { revision: 1, values: new Map() };
  #machine: Machine;
  #count = 0;

  /** `generate` produces the client's requests. */
  constructor(world: World, name: string, generate: typeof randomRequest = randomRequest) {
    this.#world = world;
    this.#name = name;
    this.#generate = generate;
    this.#prng = world.fork();
    this.#rpc = new RpcClient(world, this.#prng);
    this.#machine = world.anyMachine(this.#prng);
  }

  /** Runs until the workload is stopped. */
  async run(): Promise<void> {
    const world = this.#world;
    while (world.clientsRunning) {
      await sleep(world.clock, this.#prng.float() * world.profile.thinkTimeMs);
      await this.#sendRequest();
    }
  }

  async #sendRequest(): Promise<void> {
    const world = this.#world;
    if (this.#prng.chance(world.profile.switchMember)) this.#machine = world.anyMachine(this.#prng);
    const machine = this.#machine;
    const tag = `${this.#name}.${++this.#count}`;
    const request = this.#generate(this.#prng, tag, this.#view);
    const operation = world.record({ client: this.#name, tag, machine, request });
    world.trace.add(this.#name, `${tag} ${machine.name} ${describeRequest(request)}`);
    const timeoutMs = 500 + this.#prng.float() * MAX_TIMEOUT_MS;
    const onReply = (reply: Reply<Response>) => this.#onReply(operation, reply);
    const reply = await this.#rpc.call(machine, timeoutMs, (member) => send(member, request), onReply);
    onReply(reply);
    if (reply.kind !== 'ok') this.#machine = world.anyMachine(this.#prng);
    if (reply.kind === 'unreachable') await sleep(world.clock, RECONNECT_DELAY_MS);
  }

  #onReply(operation: Operation, reply: Reply<Response>): void {
    const world = this.#world;
    const { outcomes } = world.counters;
    switch (reply.kind) {
      case 'ok':
        operation.response = reply.response;
        operation.returned = world.nextTimestamp();
        outcomes.ok++;
        this.#remember(operation);
        world.trace.add(
          this.#name,
          `${operation.tag} ${hasWritten(operation) ? 'wrote' : 'saw'} ${revisionOf(operation)}`,
        );
        return;
      case 'error':
        this.#onError(operation, reply.error);
        return;
      case 'unreachable':
        operation.rejected = 'no member was serving there';
        outcomes.unreachable++;
        break;
      case 'timeout':
        this.#onUnknownOutcome(operation, 'timed out');
    }
    world.trace.add(this.#name, `${operation.tag} ${reply.kind}`);
  }

  #onError(operation: Operation, error: ConfetdError): void {
    const { counters, trace } = this.#world;
    if (REJECTION_CODES.has(error.code)) {
      operation.rejected = error.message;
      counters.outcomes.rejected++;
    } else {
      this.#onUnknownOutcome(operation, error.message);
    }
    trace.add(this.#name, `${operation.tag} ${error.code} ${error.message}`);
  }

  #onUnknownOutcome({ tag, machine }: Operation, reason: string): void {
    const { counters, profile, violations } = this.#world;
    counters.outcomes.unknown++;
    if (profile.isFaultless)
      violations.add('no request fails without a fault', `${tag} at ${machine}: ${reason}`);
  }

  #remember(operation: Operation): void {
    const view = this.#view;
    view.revision = Math.max(view.revision, revisionOf(operation));
    const { request, response } = operation;
    if (request.kind === 'put') view.values.set(request.put.key.toString(), operation.tag);
    if (request.kind === 'delete') view.values.delete(request.delete.key.toString());
    if (request.kind !== 'range') return;
    for (const { key, value } of (response as RangeResponse).kvs)
      view.values.set(key.toString(), value.toString());
  }
}

function send(member: Member, request: Request): Thenable<Response> {
  switch (request.kind) {
    case 'range':
      return member.range(request.range);
    case 'put':
      return member.put(request.put);
    case 'delete':
      return member.deleteRange(request.delete);
    case 'txn':
      return member.txn(request.txn);
  }
}
