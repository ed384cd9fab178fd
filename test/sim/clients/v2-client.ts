import { toByteString } from '../../../src/lib/bytes.ts';
import { sleep } from '../../../src/lib/io/clock.ts';
import { enumName } from '../../../src/proto/enum-name.ts';
import { V2Request, V2Request_Kind } from '../../../src/proto/generated/member.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import type { V2Event } from '../../../src/store/v2/types.ts';
import type { World } from '../world.ts';
import { RpcClient } from './rpc-client.ts';

const TIMEOUT_MS = 3_000;
const PATHS = ['/p', '/p/a', '/p/a/x', '/p/b', '/p/b/y'];

/** A client of the v2 API: it changes files and directories, some with a TTL. */
export class V2Client {
  readonly #world: World;
  readonly #name: string;
  readonly #prng: Prng;
  readonly #rpc: RpcClient;
  #count = 0;

  constructor(world: World, name: string) {
    this.#world = world;
    this.#name = name;
    this.#prng = world.fork();
    this.#rpc = new RpcClient(world, this.#prng);
  }

  async run(): Promise<void> {
    const world = this.#world;
    while (world.clientsRunning) {
      await sleep(world.clock, this.#prng.float() * 2 * world.profile.thinkTimeMs);
      const request = this.#randomRequest();
      const machine = world.anyMachine(this.#prng);
      const reply = await this.#rpc.call(machine, TIMEOUT_MS, (member) => member.v2.change(request));
      const path = toByteString(request.path);
      world.trace.add(
        this.#name,
        `${enumName(V2Request_Kind, request.kind)} ${path} at ${machine.name}: ${reply.kind}`,
      );
      if (reply.kind === 'ok') this.#check(reply.response);
    }
  }

  #randomRequest(): V2Request {
    const prng = this.#prng;
    const path = Buffer.from(PATHS[prng.below(PATHS.length)] ?? '/p');
    const kinds = [
      V2Request_Kind.SET,
      V2Request_Kind.SET,
      V2Request_Kind.CREATE_IN_ORDER,
      V2Request_Kind.DELETE,
    ];
    const seconds = prng.below(4);
    return V2Request.fromPartial({
      kind: kinds[prng.below(kinds.length)] ?? V2Request_Kind.SET,
      path,
      value: Buffer.from(`${this.#name}.${++this.#count}`),
      dir: prng.chance(0.2),
      recursive: prng.chance(0.5),
      ...(prng.chance(0.3) ? { prevExist: prng.chance(0.5) } : {}),
      ...(prng.chance(0.3) ? { ttl: { seconds, expiresAtMs: 1 + seconds } } : {}),
    });
  }

  /** The revision of the response must contain the change. */
  #check({ node, index }: V2Event): void {
    const { violations, history } = this.#world;
    const found = history.model.at(node.path, index)?.value;
    const same = node.value === undefined ? found === undefined : found?.equals(node.value) === true;
    if (index > history.model.head || !same) {
      violations.add('no acknowledged write is lost', `${this.#name} changed ${node.path} at ${index}`);
    }
  }
}
