import type { Prng } from '../../src/store/raft/prng.ts';
import type { FaultKind } from './faults/nemesis.ts';
import type { Tuning } from './machine.ts';
import { type NetworkConditions, RELIABLE } from './network/conditions.ts';

/** A combination of faults and load. The seed selects one, so that rare combinations occur often in some runs. */
export interface Profile {
  readonly name: string;
  readonly members: number;
  readonly clients: number;
  /** Maximum pause between two requests of a client. */
  readonly thinkTimeMs: number;
  /** Probability that a client switches to another member although the previous one has responded. */
  readonly switchMember: number;
  readonly watchers: number;
  readonly leaseClients: number;
  /** Clients of the v2 API. */
  readonly v2Clients: number;
  /** Hosts that change a service one after another. */
  readonly hosts: number;
  /** They report to the cluster, and each change of their keys is waited for. */
  readonly waitsForHosts: boolean;
  /** Duration of the faults; afterwards everything is repaired. */
  readonly faultMs: number;
  /** Average interval between two faults. */
  readonly faultEveryMs: number;
  readonly faults: Readonly<Partial<Record<FaultKind, number>>>;
  /** Nothing happens but the operator's planned work, so no request may fail. */
  readonly isFaultless: boolean;
  readonly conditions: NetworkConditions;
  /** Maximum deviation of the members' clock rates. */
  readonly drift: number;
  /** Maximum time between the exit of a process and the start of the next one. */
  readonly restartMs: number;
  /** Probability that a member crashes immediately after sending a vote. */
  readonly crashAfterVote: number;
  /** Probability that a start is interrupted at a step of its disk. */
  readonly crashDuringStart: number;
  /** Probability that a member loses power as soon as it serves for the first time. */
  readonly crashAfterCatchUp: number;
  /** Maximum duration of an operation on a slow disk. */
  readonly slowDiskMs: number;
  readonly tuning: Tuning;
}

/** Small segments and few retained entries, so that snapshots are installed and segments released all the time. */
const SMALL: Tuning = { catchUpEntries: 5, walSegmentBytes: 1_024, logMemoryBytes: 1_000 };
const LARGE: Tuning = { catchUpEntries: 200, walSegmentBytes: 16_384, logMemoryBytes: 30_000 };

const LOSSY: NetworkConditions = {
  loss: 0.02,
  duplication: 0.02,
  minDelayMs: 0.2,
  maxDelayMs: 8,
  delaySpike: 0.02,
  delaySpikeFactor: 10,
  reordering: true,
  snapshotInterruption: 0.02,
  snapshotCorruption: 0.01,
};

const BASE: Profile = {
  name: 'base',
  members: 3,
  clients: 4,
  thinkTimeMs: 120,
  switchMember: 0.05,
  watchers: 2,
  leaseClients: 1,
  v2Clients: 0,
  hosts: 0,
  waitsForHosts: false,
  faultMs: 20_000,
  faultEveryMs: 1_500,
  faults: {},
  isFaultless: false,
  conditions: RELIABLE,
  drift: 0.002,
  restartMs: 3_000,
  crashAfterVote: 0,
  crashDuringStart: 0.05,
  crashAfterCatchUp: 0,
  slowDiskMs: 150,
  tuning: SMALL,
};

const PROFILES: readonly Profile[] = [
  {
    ...BASE,
    name: 'crashes',
    crashDuringStart: 0.5,
    faultEveryMs: 900,
    faults: {
      kill: 3,
      killAtStep: 3,
      powerLoss: 3,
      powerLossAtStep: 4,
      powerLossAll: 1,
      killAll: 1,
      stop: 2,
    },
  },
  {
    ...BASE,
    name: 'network',
    members: 5,
    conditions: LOSSY,
    faults: {
      partition: 4,
      asymmetricPartition: 3,
      isolateLeader: 3,
      heal: 4,
      transfer: 1,
      powerLossAtStep: 1,
    },
  },
  {
    ...BASE,
    name: 'snapshots',
    conditions: { ...LOSSY, reordering: false, snapshotInterruption: 0.1, snapshotCorruption: 0.05 },
    faults: { isolate: 3, heal: 3, powerLossAtStep: 3, killAtStep: 2, compact: 3, pause: 1 },
    tuning: { catchUpEntries: 1, walSegmentBytes: 512, logMemoryBytes: 1_000 },
    thinkTimeMs: 60,
  },
  {
    ...BASE,
    name: 'membership',
    faults: {
      addLearner: 3,
      addVoter: 1,
      promote: 4,
      remove: 2,
      replaceLeader: 1,
      update: 1,
      wipe: 1,
      kill: 1,
      powerLoss: 1,
      transfer: 1,
    },
    faultMs: 25_000,
    faultEveryMs: 1_200,
  },
  {
    ...BASE,
    name: 'clocks',
    drift: 0.02,
    leaseClients: 4,
    faults: {
      pause: 4,
      pauseLeader: 3,
      jumpWall: 2,
      isolateLeader: 1,
      heal: 2,
      transfer: 2,
      kill: 1,
      stop: 1,
    },
  },
  {
    ...BASE,
    name: 'disks',
    faults: { slowDisk: 3, failDisk: 3, fullDisk: 2, powerLossAtStep: 2, powerLoss: 1, compact: 1 },
    conditions: { ...RELIABLE, loss: 0.01 },
  },
  {
    ...BASE,
    name: 'everything',
    members: 5,
    conditions: LOSSY,
    drift: 0.01,
    leaseClients: 2,
    v2Clients: 2,
    faultEveryMs: 700,
    faults: {
      kill: 2,
      killAtStep: 2,
      powerLoss: 2,
      powerLossAtStep: 3,
      pause: 2,
      jumpWall: 1,
      partition: 2,
      asymmetricPartition: 2,
      isolateLeader: 2,
      heal: 5,
      slowDisk: 1,
      failDisk: 1,
      fullDisk: 1,
      transfer: 1,
      compact: 2,
      stop: 1,
      addLearner: 1,
      promote: 2,
      remove: 1,
      wipe: 1,
    },
  },
  {
    ...BASE,
    name: 'elections',
    faultEveryMs: 700,
    restartMs: 40,
    crashAfterVote: 0.6,
    conditions: { ...RELIABLE, maxDelayMs: 100, delaySpike: 0.3, reordering: true },
    faults: { kill: 2, killAtStep: 2, transfer: 4, isolateLeader: 3, heal: 4, killAll: 2 },
  },
  {
    ...BASE,
    name: 'slow',
    thinkTimeMs: 25,
    faultMs: 12_000,
    faultEveryMs: 500,
    tuning: { catchUpEntries: 5, walSegmentBytes: 768, logMemoryBytes: 1_000 },
    faults: {
      slowDisk: 8,
      kill: 2,
      powerLoss: 3,
      powerLossAtStep: 2,
      isolateLeader: 2,
      pauseLeader: 1,
      heal: 3,
    },
  },
  {
    ...BASE,
    name: 'overwrites',
    members: 5,
    thinkTimeMs: 40,
    faultEveryMs: 1_500,
    slowDiskMs: 2_500,
    restartMs: 500,
    tuning: LARGE,
    faults: { slowDisk: 1, isolateLeaderAndFollower: 6, isolateLeader: 1, heal: 1, kill: 2, powerLoss: 1 },
  },
  {
    ...BASE,
    name: 'learners',
    faultMs: 25_000,
    faultEveryMs: 800,
    faults: { addLearner: 6, partition: 5, isolateLeader: 1, heal: 5 },
  },
  {
    ...BASE,
    name: 'stale',
    clients: 10,
    thinkTimeMs: 40,
    switchMember: 0.3,
    faultEveryMs: 2_000,
    conditions: {
      ...RELIABLE,
      maxDelayMs: 10,
      delaySpike: 0.01,
      delaySpikeFactor: 500,
      duplication: 0.6,
      reordering: true,
    },
    faults: { pauseLeader: 1, isolateLeader: 1, isolateAndPauseLeader: 5, heal: 3, transfer: 1 },
  },
  {
    ...BASE,
    name: 'single',
    members: 1,
    faultMs: 8_000,
    faults: {
      kill: 1,
      killAtStep: 2,
      powerLoss: 1,
      powerLossAtStep: 3,
      failDisk: 1,
      fullDisk: 1,
      compact: 2,
      pause: 1,
    },
  },
  {
    ...BASE,
    name: 'busy',
    clients: 8,
    thinkTimeMs: 15,
    faultMs: 8_000,
    tuning: LARGE,
    faults: { kill: 1, powerLoss: 1, stop: 1, transfer: 2, compact: 1 },
  },
];

/** Only on demand, because its runs take long, and adding it to the list would change which profile each seed selects. */
const ROLLOUTS: Profile = {
  ...BASE,
  name: 'rollouts',
  clients: 1,
  thinkTimeMs: 2_000,
  watchers: 0,
  leaseClients: 0,
  hosts: 5,
  faultMs: 80_000,
  faultEveryMs: 6_000,
  faults: {
    kill: 2,
    killAll: 1,
    powerLoss: 1,
    pauseLeader: 1,
    isolate: 1,
    isolateLeader: 2,
    heal: 4,
    transfer: 1,
    compact: 2,
  },
  tuning: LARGE,
};

const WAITS: Profile = { ...ROLLOUTS, name: 'waits', hosts: 4, waitsForHosts: true, faultMs: 120_000 };

/** Only on demand, too: with other faults, a member could be restarted or resumed while all are meant to be paused. */
const STALLS: readonly Profile[] = [1, 3].map((members) => ({
  ...BASE,
  name: `stalls${members}`,
  members,
  clients: 2,
  leaseClients: 4,
  v2Clients: 1,
  faultMs: 30_000,
  faultEveryMs: 3_000,
  faults: { pauseAll: 1 },
}));

/** On demand: one member after another is replaced, without any fault, or while processes crash and the network fails. */
const REPLACEMENTS: readonly Profile[] = [
  {
    ...BASE,
    name: 'replacements',
    thinkTimeMs: 50,
    faultEveryMs: 500,
    crashDuringStart: 0,
    faults: { replace: 1, replaceLeader: 2 },
    isFaultless: true,
  },
  {
    ...BASE,
    name: 'joins',
    faultMs: 30_000,
    faultEveryMs: 800,
    crashDuringStart: 0.5,
    crashAfterCatchUp: 0.7,
    restartMs: 500,
    conditions: LOSSY,
    tuning: LARGE,
    faults: { replace: 4, replaceLeader: 6, isolateLeader: 1, heal: 3 },
  },
];

export function randomProfile(prng: Prng): Profile {
  return PROFILES[prng.below(PROFILES.length)] as Profile;
}

export function profileNamed(name: string): Profile {
  const all = [...PROFILES, ROLLOUTS, WAITS, ...STALLS, ...REPLACEMENTS];
  const profile = all.find((candidate) => candidate.name === name);
  if (profile === undefined)
    throw new Error(
      `unknown profile ${name}: expected one of ${all.map((candidate) => candidate.name).join(', ')}`,
    );
  return profile;
}
