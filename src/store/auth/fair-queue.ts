import { etcdError } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';

/** Limits on queued tasks: in total, per host, and per user of one host. */
const MAX_QUEUED = 4_096;
const MAX_QUEUED_PER_HOST = 256;
const MAX_QUEUED_PER_USER = 8;
/** Lower limits for a host that is backing off, so that its other users still find space and don't wait long. */
const MAX_QUEUED_PER_HOST_IN_BACKOFF = 4;
const MAX_QUEUED_PER_USER_IN_BACKOFF = 2;
/** After a wrong password, its host backs off for this multiple of the time that the check took, up to a limit. */
const BACKOFF_FACTOR = 20;
const MAX_BACKOFF_MS = 1_000;

/** Rejections are delayed by up to this time and sent together. Beyond the limit they are sent immediately. */
const REJECTION_DELAY_MS = 100;
const MAX_DELAYED_REJECTIONS = 1_000;

/** Identifies a client for fair queuing. */
export interface LoginClient {
  /** Address of the host that sent the request; empty for this member itself. */
  readonly address: string;
  readonly user: string;
}

interface Task {
  readonly user: string;
  /** Number of this user's tasks that were already queued when this one was added. */
  readonly round: number;
  /** Resolves with whether a password was wrong; never rejects. */
  run(): Promise<boolean>;
  /** Rejects the task with `tooManyRequests` without running it. */
  shed(): void;
}

interface HostQueue {
  /** Sorted by round, which serves users round-robin. */
  readonly tasks: Task[];
  isBackingOff: boolean;
}

const EMPTY_QUEUE: HostQueue = { tasks: [], isBackingOff: false };

/**
 * Runs bcrypt tasks one at a time, round-robin across hosts, and within a host across users. A client that guesses
 * passwords or user names hardly delays other hosts, and gets about a twentieth of one CPU.
 */
export class FairQueue {
  readonly #clock: Clock;
  /** By host; the first one is served next. */
  readonly #queues = new Map<string, HostQueue>();
  #size = 0;
  /** The `reject` functions of the delayed rejections. */
  readonly #delayedRejections: ((error: Error) => void)[] = [];
  #isRunning = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether another task of this client would exceed a limit. */
  isFullFor({ address, user }: LoginClient): boolean {
    const { tasks, isBackingOff } = this.#queues.get(hostKey(address)) ?? EMPTY_QUEUE;
    const hostLimit = isBackingOff ? MAX_QUEUED_PER_HOST_IN_BACKOFF : MAX_QUEUED_PER_HOST;
    const userLimit = isBackingOff ? MAX_QUEUED_PER_USER_IN_BACKOFF : MAX_QUEUED_PER_USER;
    return this.#size >= MAX_QUEUED || tasks.length >= hostLimit || countQueued(user, tasks) >= userLimit;
  }

  /**
   * Rejects with `tooManyRequests` after a short delay. Responses cost less CPU in a batch than one by one, and the
   * delay slows down a client that waits for each response before its next attempt.
   */
  rejectLater(): Promise<never> {
    return new Promise((_, reject) => {
      if (this.#delayedRejections.length >= MAX_DELAYED_REJECTIONS) reject(etcdError('tooManyRequests'));
      else if (this.#delayedRejections.push(reject) === 1)
        this.#clock.schedule(REJECTION_DELAY_MS, () => this.#flushRejections());
    });
  }

  /**
   * Queues a task, which must resolve with false for a wrong password. Rejects like {@link rejectLater} if the queue is
   * full.
   */
  run<T>(client: LoginClient, task: () => Promise<T>): Promise<T> {
    if (this.isFullFor(client)) return this.rejectLater();
    const { user } = client;
    const host = hostKey(client.address);
    const queue = this.#queues.get(host) ?? { tasks: [], isBackingOff: false };
    const { tasks } = queue;
    const round = countQueued(user, tasks);
    return new Promise((resolve, reject) => {
      const run = async (): Promise<boolean> => {
        try {
          const result = await task();
          resolve(result);
          return result === false;
        } catch (error) {
          reject(error);
          return false;
        }
      };
      const next = tasks.findIndex((other) => other.round > round);
      const shed = () => reject(etcdError('tooManyRequests'));
      tasks.splice(next === -1 ? tasks.length : next, 0, { user, round, run, shed });
      this.#size++;
      this.#queues.set(host, queue);
      if (!this.#isRunning) void this.#runAll();
    });
  }

  #flushRejections(): void {
    for (const reject of this.#delayedRejections.splice(0)) reject(etcdError('tooManyRequests'));
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true;
    for (const [host, queue] of this.#queues) {
      if (queue.isBackingOff) continue;
      this.#queues.delete(host);
      const task = queue.tasks.shift();
      if (task === undefined) continue;
      // Moves the host to the end of the map, where this loop reaches it again.
      this.#queues.set(host, queue);
      this.#size--;
      const startMs = this.#clock.monotonicMs();
      if (await task.run())
        this.#backOff(host, queue, BACKOFF_FACTOR * (this.#clock.monotonicMs() - startMs));
    }
    this.#isRunning = false;
  }

  #backOff(host: string, queue: HostQueue, delayMs: number): void {
    queue.isBackingOff = true;
    const firstExcess = queue.tasks.findIndex(({ round }) => round >= MAX_QUEUED_PER_USER_IN_BACKOFF);
    const excess = queue.tasks.splice(
      firstExcess === -1
        ? MAX_QUEUED_PER_HOST_IN_BACKOFF
        : Math.min(firstExcess, MAX_QUEUED_PER_HOST_IN_BACKOFF),
    );
    this.#size -= excess.length;
    for (const task of excess) task.shed();
    this.#clock.schedule(Math.min(delayMs, MAX_BACKOFF_MS), () => {
      queue.isBackingOff = false;
      this.#queues.delete(host);
      this.#queues.set(host, queue);
      if (!this.#isRunning) void this.#runAll();
    });
  }
}

/** Number of queued tasks of a user. */
function countQueued(user: string, tasks: readonly Task[]): number {
  return tasks.filter((task) => task.user === user).length;
}

/** Identifies the host behind an address. One host may own all IPv6 addresses of a /64 network. */
function hostKey(address: string): string {
  const isIPv6 = address.includes(':') && !address.includes('.');
  return isIPv6 ? `${address.split('::', 1)[0]?.split(':').slice(0, 4).join(':')}::` : address;
}
