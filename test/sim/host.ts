import type { ConfetdError } from '../../src/lib/errors.ts';
import { silentLog } from '../../src/lib/io/log.ts';
import { parseInitialCluster } from '../../src/store/cluster/initial-cluster.ts';
import type { Member } from '../../src/store/member/member.ts';
import type { MemberOptions } from '../../src/store/member/options.ts';
import { startMember } from '../../src/store/member/start.ts';
import { Prng } from '../../src/store/raft/prng.ts';
import { quickAuthProviders } from '../support/auth-providers.ts';
import type { MemoryBackend } from '../support/memory-backend.ts';
import { type SimBackend, SimBackends } from './backend.ts';
import type { VirtualClock } from './clock.ts';
import { SimDisk } from './disk.ts';
import './long-entries.ts';
import { Endpoint } from './network/endpoint.ts';
import { SimNetwork } from './network/network.ts';
import { ProcessClock } from './process-clock.ts';
import { Trace } from './trace.ts';

const PEER_URL = 'http://localhost:2380';

/** A machine that runs the only member of a cluster. Its disk outlives the process and loses what a crash loses. */
export class SimHost {
  readonly clock: VirtualClock;
  readonly #prng: Prng;
  readonly #backends = new SimBackends();
  readonly #network: SimNetwork;
  #process: ProcessClock;
  #backend: SimBackend | undefined;
  disk: SimDisk;
  halted: ConfetdError | undefined;

  constructor(clock: VirtualClock, seed: number) {
    this.clock = clock;
    this.#prng = new Prng(seed);
    this.#network = new SimNetwork({ clock, prng: this.#prng, trace: new Trace(clock) });
    this.#process = new ProcessClock(clock);
    this.disk = new SimDisk(this.#prng, { clock });
  }

  /** The current process, which tests can pause. */
  get process(): ProcessClock {
    return this.#process;
  }

  /** The contents of the member's database, for tests that corrupt them. */
  get state(): MemoryBackend {
    if (this.#backend === undefined) throw new Error('the machine has not been started yet');
    return this.#backend.memory;
  }

  start(options: Partial<MemberOptions> = {}, log = silentLog): Promise<Member> {
    const { disk } = this;
    const process = this.#process;
    const random = { uint32: () => this.#prng.uint32(), float: () => this.#prng.float() };
    this.halted = undefined;
    return startMember(
      {
        directory: '/data',
        cluster: parseInitialCluster({
          initialCluster: `default=${PEER_URL}`,
          token: 'etcd-cluster',
          name: 'default',
          advertisePeerUrls: [PEER_URL],
        }),
        peerUrlsGiven: true,
        peerListener: 'open',
        clusterState: 'new',
        clusterToken: 'etcd-cluster',
        peerUrls: [PEER_URL],
        forceNewCluster: false,
        strictReconfigCheck: true,
        clientUrls: ['http://localhost:2379'],
        heartbeatMs: 100,
        hashCheckMs: 0,
        electionMs: 1000,
        maxRequestBytes: 1.5 * 1024 * 1024,
        quotaBytes: 2 ** 31,
        autoCompaction: { mode: 'off' },
        catchUpEntries: 10,
        walSegmentBytes: 4096,
        ...options,
      },
      {
        disk,
        clock: process,
        random,
        authProviders: quickAuthProviders(process, random),
        log,
        openBackend: async (path) => {
          this.#backend = await this.#backends.open(disk, path);
          return this.#backend;
        },
        importBackend: (path, chunks) => this.#backends.import(disk, path, chunks),
        removeBackend: (path) => disk.remove(path),
        network: new Endpoint(this.#network, process, 'host', [PEER_URL]),
        halted: (reason) => {
          this.halted = reason;
        },
      },
    );
  }

  /** Simulates kill -9: all writes survive. */
  crashProcess(): void {
    this.#terminate();
    this.disk = this.disk.crashProcess();
  }

  /** Each unsynced change of data or names is independently kept, lost or torn. */
  losePower(): void {
    this.#terminate();
    this.disk = this.disk.losePower();
  }

  #terminate(): void {
    this.#process.die();
    this.#process = new ProcessClock(this.clock);
  }
}
