import type { Prng } from '../../../src/store/raft/prng.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

/** Network partitions: symmetric, one-way, or around one machine. */
export class NetworkFaults {
  readonly #world: World;
  readonly #prng: Prng;

  constructor(world: World, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
  }

  /** Two groups that can't reach each other. */
  partition(): void {
    const side = new Map(this.#names().map((name) => [name, this.#prng.chance(0.5)]));
    this.#cut((from, to) => side.get(from) !== side.get(to));
    const names = [...side].filter(([, isInFirst]) => isInFirst).map(([name]) => name);
    this.#world.trace.add('net', `cut between ${names.join(' ') || 'no machine'} and the others`);
  }

  /** Cuts some directions; the opposite ones may still work. */
  asymmetricPartition(): void {
    const cuts: string[] = [];
    this.#cut((from, to) => {
      const cut = this.#prng.chance(0.3);
      if (cut) cuts.push(`${from}→${to}`);
      return cut;
    });
    this.#world.trace.add('net', `cut ${cuts.join(' ')}`);
  }

  isolate(): void {
    this.#isolate(this.#world.anyMachine(this.#prng).name);
  }

  isolateLeader(): void {
    const { leader } = this.#world;
    if (leader !== undefined) this.#isolate(leader.name);
  }

  #isolate(name: string): void {
    // Sometimes one direction still works.
    const direction = this.#prng.below(4);
    this.#cut((from, to) => (from === name && direction !== 0) || (to === name && direction !== 1));
    this.#world.trace.add(
      'net',
      `${name} ${["can't send", "can't receive"][1 - direction] ?? 'is isolated'}`,
    );
  }

  /** Isolates the leader together with one other member, for about the duration of an election. */
  isolateLeaderAndFollower(): Machine | undefined {
    const { leader, machines, clock } = this.#world;
    const others = machines.filter((machine) => machine !== leader);
    const follower = others[this.#prng.below(others.length)];
    if (leader === undefined || follower === undefined) return undefined;
    const pair = [leader.name, follower.name];
    this.#cut((from, to) => pair.includes(from) !== pair.includes(to));
    this.#world.trace.add('net', `${pair.join(' and ')} are isolated`);
    clock.schedule(1_500 + this.#prng.float() * 1_000, () => this.heal());
    return follower;
  }

  heal(): void {
    if (!this.#world.network.isCut) return;
    this.#world.network.heal();
    this.#world.trace.add('net', 'healed');
  }

  #names(): string[] {
    return this.#world.machines.map(({ name }) => name);
  }

  #cut(isCut: (from: string, to: string) => boolean): void {
    const { network } = this.#world;
    network.heal();
    for (const from of this.#names()) {
      for (const to of this.#names()) if (from !== to && isCut(from, to)) network.cut(from, to);
    }
  }
}
