import type { Prng } from '../../src/lib/prng.js';
import type { FaultKind } from './faults/kinds.js';
import type { Tuning } from './machine.js';
import { FAIR, type Weather } from './network/weather.js';

/** A combination of faults and load. The seed selects one, so that rare combinations occur often in some runs. */
export interface Profile {
  readonly name: string;
  readonly members: number;
  readonly clients: number;
  /** Maximum pause between two requests of a client. */
  readonly thinkMs: number;
  /** Probability that a client switches to another member although the previous one has responded. */
  readonly switching: number;
  readonly watchers: number;
  readonly leaseholders: number;
  /** Clients of the v2 API. */
  readonly paths: number;
  /** Hosts that change a service one after another. */
  readonly hosts: number;
  /** Duration of the faults; afterwards everything is repaired. */
  readonly faultMs: number;
  /** Average interval between two faults. */
  readonly faultEveryMs: number;
  readonly faults: Readonly<Partial<Record<FaultKind, number>>>;
  readonly weather: Weather;
  /** Maximum deviation of the members' clock rates. */
  readonly drift: number;
  /** Maximum time between the end of a process and the start of the next one. */
  readonly restartMs: number;
  /** Probability that a member dies immediately after sending a vote. */
  readonly voterDeath: number;
  /** Probability that a start is interrupted at a step of its disk. */
  readonly startDeath: number;
  /** Maximum duration of an operation on a slow disk. */
  readonly slowDiskMs: number;
  readonly tuning: Tuning;
}

/** Small segments and few retained entries, so that snapshots are installed and segments released all the time. */
const SMALL: Tuning = { catchUpEntries: 5, walSegmentBytes: 1_024, logMemoryBytes: 1_000 };
const ROOMY: Tuning = { catchUpEntries: 200, walSegmentBytes: 16_384, logMemoryBytes: 30_000 };

const ROUGH: Weather = {
  loss: 0.02,
  duplication: 0.02,
  minDelayMs: 0.2,
  maxDelayMs: 8,
  straggling: 0.02,
  straggleFactor: 10,
  reordering: true,
  cutTransfer: 0.02,
  corruptTransfer: 0.01,
};

const BASE: Profile = {
  name: 'base',
  members: 3,
  clients: 4,
  thinkMs: 120,
  switching: 0.05,
  watchers: 2,
  leaseholders: 1,
  paths: 0,
  hosts: 0,
  faultMs: 20_000,
  faultEveryMs: 1_500,
  faults: {},
  weather: FAIR,
  drift: 0.002,
  restartMs: 3_000,
  voterDeath: 0,
  startDeath: 0.05,
  slowDiskMs: 150,
  tuning: SMALL,
};

export const PROFILES: readonly Profile[] = [
  {
    ...BASE,
    name: 'crashes',
    startDeath: 0.5,
    faultEveryMs: 900,
    faults: { kill: 3, killAtStep: 3, power: 3, powerAtStep: 4, powerAll: 1, killAll: 1, stop: 2 },
  },
  {
    ...BASE,
    name: 'network',
    members: 5,
    weather: ROUGH,
    faults: { partition: 4, oneWay: 3, isolateLeader: 3, mend: 4, transfer: 1, powerAtStep: 1 },
  },
  {
    ...BASE,
    name: 'snapshots',
    weather: { ...ROUGH, reordering: false, cutTransfer: 0.1, corruptTransfer: 0.05 },
    faults: { isolate: 3, mend: 3, powerAtStep: 3, killAtStep: 2, compact: 3, pause: 1 },
    tuning: { catchUpEntries: 1, walSegmentBytes: 512, logMemoryBytes: 1_000 },
    thinkMs: 60,
  },
  {
    ...BASE,
    name: 'membership',
    faults: {
      addLearner: 3,
      addVoter: 1,
      promote: 4,
      remove: 2,
      update: 1,
      wipe: 1,
      kill: 1,
      power: 1,
      transfer: 1,
    },
    faultMs: 25_000,
    faultEveryMs: 1_200,
  },
  {
    ...BASE,
    name: 'clocks',
    drift: 0.02,
    leaseholders: 4,
    faults: {
      pause: 4,
      pauseLeader: 3,
      jumpWall: 2,
      isolateLeader: 1,
      mend: 2,
      transfer: 2,
      kill: 1,
      stop: 1,
    },
  },
  {
    ...BASE,
    name: 'disks',
    faults: { slowDisk: 3, failDisk: 3, fullDisk: 2, powerAtStep: 2, power: 1, compact: 1 },
    weather: { ...FAIR, loss: 0.01 },
  },
  {
    ...BASE,
    name: 'everything',
    members: 5,
    weather: ROUGH,
    drift: 0.01,
    leaseholders: 2,
    paths: 2,
    faultEveryMs: 700,
    faults: {
      kill: 2,
      killAtStep: 2,
      power: 2,
      powerAtStep: 3,
      pause: 2,
      jumpWall: 1,
      partition: 2,
      oneWay: 2,
      isolateLeader: 2,
      mend: 5,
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
    voterDeath: 0.6,
    weather: { ...FAIR, maxDelayMs: 100, straggling: 0.3, reordering: true },
    faults: { kill: 2, killAtStep: 2, transfer: 4, isolateLeader: 3, mend: 4, killAll: 2 },
  },
  {
    ...BASE,
    name: 'slow',
    thinkMs: 25,
    faultMs: 12_000,
    faultEveryMs: 500,
    tuning: { catchUpEntries: 5, walSegmentBytes: 768, logMemoryBytes: 1_000 },
    faults: { slowDisk: 8, kill: 2, power: 3, powerAtStep: 2, isolateLeader: 2, pauseLeader: 1, mend: 3 },
  },
  {
    ...BASE,
    name: 'overwrites',
    members: 5,
    thinkMs: 40,
    faultEveryMs: 1_500,
    slowDiskMs: 2_500,
    restartMs: 500,
    tuning: ROOMY,
    faults: { slowDisk: 1, strandPair: 6, isolateLeader: 1, mend: 1, kill: 2, power: 1 },
  },
  {
    ...BASE,
    name: 'learners',
    faultMs: 25_000,
    faultEveryMs: 800,
    faults: { addLearner: 6, partition: 5, isolateLeader: 1, mend: 5 },
  },
  {
    ...BASE,
    name: 'stale',
    clients: 10,
    thinkMs: 40,
    switching: 0.3,
    faultEveryMs: 2_000,
    weather: {
      ...FAIR,
      maxDelayMs: 10,
      straggling: 0.01,
      straggleFactor: 500,
      duplication: 0.6,
      reordering: true,
    },
    faults: { pauseLeader: 1, isolateLeader: 1, strandLeader: 5, mend: 3, transfer: 1 },
  },
  {
    ...BASE,
    name: 'single',
    members: 1,
    faultMs: 8_000,
    faults: {
      kill: 1,
      killAtStep: 2,
      power: 1,
      powerAtStep: 3,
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
    thinkMs: 15,
    faultMs: 8_000,
    tuning: ROOMY,
    faults: { kill: 1, power: 1, stop: 1, transfer: 2, compact: 1 },
  },
];

/** Only on demand, because its runs take long, and because the other profiles of a seed remain as they are. */
const ROLLOUTS: Profile = {
  ...BASE,
  name: 'rollouts',
  clients: 1,
  thinkMs: 2_000,
  watchers: 0,
  leaseholders: 0,
  hosts: 5,
  faultMs: 80_000,
  faultEveryMs: 6_000,
  faults: {
    kill: 2,
    killAll: 1,
    power: 1,
    pauseLeader: 1,
    isolate: 1,
    isolateLeader: 2,
    mend: 4,
    transfer: 1,
    compact: 2,
  },
  tuning: ROOMY,
};

/** Only on demand, too: with other faults, a member could be restarted or resumed while all are meant to be paused. */
const STALLS: readonly Profile[] = [1, 3].map((members) => ({
  ...BASE,
  name: `stalls${members}`,
  members,
  clients: 2,
  leaseholders: 4,
  paths: 1,
  faultMs: 30_000,
  faultEveryMs: 3_000,
  faults: { pauseAll: 1 },
}));

export function drawProfile(prng: Prng): Profile {
  return PROFILES[prng.below(PROFILES.length)] as Profile;
}

export function profileNamed(name: string): Profile {
  const all = [...PROFILES, ROLLOUTS, ...STALLS];
  const profile = all.find((each) => each.name === name);
  if (profile === undefined)
    throw new Error(`unknown profile ${name}: expected one of ${all.map((each) => each.name).join(', ')}`);
  return profile;
}
