import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, test } from 'vitest';
import { MaintenanceService } from '../../../src/proto/generated/etcd_rpc.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { SEED } from '../../support/nightly.ts';
import { verify } from './verify.ts';
import { Workload } from './workload.ts';

const FAULTS = Number(process.env.TEST_FAULTS ?? '5');

/** Injects a fault, and returns a function that heals it. */
type Fault = (cluster: Cluster, victim: ClusterMember, random: Prng) => Promise<() => Promise<void> | void>;

const KINDS: Readonly<Record<string, Fault>> = {
  kill: async (_, victim) => {
    await victim.kill();
    return () => victim.restart();
  },
  'kill twice': async (_, victim, random) => {
    await victim.kill();
    victim.start('existing');
    // The delay randomizes the moment of the fault.
    await sleep(random.below(600));
    await victim.kill();
    return () => victim.restart();
  },
  'kill two': async (cluster, victim) => {
    const [other = victim] = cluster.others(victim);
    await Promise.all([victim.kill(), other.kill()]);
    victim.start('existing');
    other.start('existing');
    return async () => {
      await victim.ready();
      await other.ready();
    };
  },
  stop: async (_, victim) => {
    await victim.stop();
    return () => victim.restart();
  },
  pause: async (_, victim) => {
    victim.pause();
    return () => victim.resume();
  },
  isolate: async (cluster, victim, random) => {
    for (const other of cluster.others(victim)) {
      cluster.network.cut(victim.name, other.name, random.chance(0.5) ? 'stalled' : 'reset');
    }
    return () => cluster.network.healAll();
  },
  'cut one way': async (cluster, victim, random) => {
    const outwards = random.chance(0.5);
    for (const other of cluster.others(victim)) {
      const [from, to] = outwards ? [victim.name, other.name] : [other.name, victim.name];
      cluster.network.set(from, to, 'stalled');
    }
    return () => cluster.network.healAll();
  },
  'cut one link': async (cluster, victim) => {
    const [other = victim] = cluster.others(victim);
    cluster.network.cut(victim.name, other.name, 'reset');
    return () => cluster.network.healAll();
  },
  'move the leader': async (cluster, victim) => {
    const leader = await cluster.leader();
    const targetID = await cluster.idOf(victim, leader);
    // This may fail if the target is already the leader, or if an earlier fault causes an election.
    await leader.tryCall(MaintenanceService.moveLeader, { targetID });
    return () => undefined;
  },
};

describe.skipIf(process.platform !== 'linux')('a sequence of random faults under load', () => {
  let cluster: Cluster;
  afterEach(() => cluster?.close());

  // A few keys are written so often that every read finds them in the memtable. Many also come from the cache and the disk.
  test.for([12, 200])(
    `${FAULTS} faults lose no acknowledged write and cause no stale read of %i keys (TEST_SEED=${SEED})`,
    {
      timeout: CLUSTER_TEST_TIMEOUT_MS + FAULTS * 15_000,
    },
    async (keys) => {
      const random = new Prng(SEED);
      cluster = await Cluster.start({ proxied: true });
      const workload = await new Workload(cluster, { seed: SEED, keys }).start();
      const injected: string[] = [];
      const names = Object.keys(KINDS);
      for (let number = 0; number < FAULTS; number++) {
        const name = names[random.below(names.length)] ?? '';
        const leader = await cluster.leader();
        const victim = random.chance(0.6) ? leader : (cluster.members[random.below(3)] ?? leader);
        injected.push(`${name} ${victim.name}${victim === leader ? ' (the leader)' : ''}`);
        try {
          const heal = await KINDS[name]?.(cluster, victim, random);
          await workload.writes(50 + random.below(100));
          await heal?.();
          await workload.writes(20);
          await cluster.waitForStableLeader();
        } catch (error) {
          throw new Error(`after ${injected.join(', ')}`, { cause: error });
        }
      }
      await workload.stop();
      await verify(injected.join(', '), cluster, workload);
      expect(cluster.members.every(({ running }) => running)).toBe(true);
    },
  );
});
