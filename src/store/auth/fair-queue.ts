import { etcdError } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';

/** Maximum number of waiting tasks: in all, from one address, and of one user from there. */
const MAX_WAITING = 4_096;
const MAX_WAITING_OF_ADDRESS = 256;
const MAX_WAITING_OF_USER = 8;
/** While an address rests, it has fewer, so that its other users soon get an answer, and always find a place. */
const MAX_WAITING_AT_REST = 4;
const MAX_WAITING_OF_USER_AT_REST = 2;
/** After a wrong password, its address rests for this many times as long as the check took, up to a limit. */
const REST = 20;
const MAX_REST_MS = 1_000;

/** Refusals wait for this time, up to a number, and are then sent together. */
const REFUSE_MS = 100;
const MAX_REFUSED = 1_000;

/** Who wants something done, and from where. */
export interface LoginClient {
  /** Address of the host that sent the request; empty for this member itself. */
  readonly address: string;
  readonly user: string;
}

interface Task {
  readonly user: string;
  /** Number of tasks that the user was waiting for before this one. */
  readonly round: number;
  /** Resolves with whether a password was wrong; never rejects. */
  run(): Promise<boolean>;
  refuse(): void;
}

interface Line {
  /** By round, so that users take turns. */
  readonly tasks: Task[];
  isResting: boolean;
}

const NO_LINE: Line = { tasks: [], isResting: false };

/**
 * Runs expensive tasks one at a time. Addresses take turns, and then the users from one address. Whoever tries many
 * passwords or user names hardly delays other hosts, and gets about a twentieth of one processor.
 */
export class FairQueue {
  readonly #clock: Clock;
  /** By address; the first one is next. */
  readonly #lines = new Map<string, Line>();
  #size = 0;
  /** Those that wait for {@link REFUSE_MS}. */
  #refused: ((error: Error) => void)[] = [];
  #isRunning = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a client finds too many tasks waiting. */
  isFullFor({ address, user }: LoginClient): boolean {
    const { tasks, isResting } = this.#lines.get(hostOf(address)) ?? NO_LINE;
    const limit = isResting ? MAX_WAITING_AT_REST : MAX_WAITING_OF_ADDRESS;
    const limitOfUser = isResting ? MAX_WAITING_OF_USER_AT_REST : MAX_WAITING_OF_USER;
    return this.#size >= MAX_WAITING || tasks.length >= limit || roundOf(user, tasks) >= limitOfUser;
  }

  /**
   * Rejects with `tooManyRequests`, together with other refusals: a single answer costs this process, and a client on the
   * same host, more than its share of many. Whoever waits for the answer before the next attempt is slowed down.
   */
  refuse(): Promise<never> {
    return new Promise((_, refused) => {
      if (this.#refused.length >= MAX_REFUSED) refused(etcdError('tooManyRequests'));
      else if (this.#refused.push(refused) === 1) this.#clock.schedule(REFUSE_MS, () => this.#sendRefusals());
    });
  }

  /** `task` resolves with false for a wrong password. {@link refuse}s if {@link isFullFor} the client. */
  run<T>(client: LoginClient, task: () => Promise<T>): Promise<T> {
    if (this.isFullFor(client)) return this.refuse();
    const { user } = client;
    const host = hostOf(client.address);
    const line = this.#lines.get(host) ?? { tasks: [], isResting: false };
    const { tasks } = line;
    const round = roundOf(user, tasks);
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
      const refuse = () => reject(etcdError('tooManyRequests'));
      tasks.splice(next === -1 ? tasks.length : next, 0, { user, round, run, refuse });
      this.#size++;
      this.#lines.set(host, line);
      if (!this.#isRunning) void this.#runAll();
    });
  }

  #sendRefusals(): void {
    const refused = this.#refused;
    this.#refused = [];
    for (const refuse of refused) refuse(etcdError('tooManyRequests'));
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true;
    for (const [host, line] of this.#lines) {
      if (line.isResting) continue;
      this.#lines.delete(host);
      const task = line.tasks.shift();
      if (task === undefined) continue;
      // Behind all others; the loop comes back to it.
      this.#lines.set(host, line);
      this.#size--;
      const startMs = this.#clock.monotonicMs();
      if (await task.run()) this.#rest(host, line, REST * (this.#clock.monotonicMs() - startMs));
    }
    this.#isRunning = false;
  }

  #rest(host: string, line: Line, restMs: number): void {
    line.isResting = true;
    const surplus = line.tasks.findIndex(({ round }) => round >= MAX_WAITING_OF_USER_AT_REST);
    const refused = line.tasks.splice(
      surplus === -1 ? MAX_WAITING_AT_REST : Math.min(surplus, MAX_WAITING_AT_REST),
    );
    this.#size -= refused.length;
    for (const task of refused) task.refuse();
    this.#clock.schedule(Math.min(restMs, MAX_REST_MS), () => {
      line.isResting = false;
      this.#lines.delete(host);
      this.#lines.set(host, line);
      if (!this.#isRunning) void this.#runAll();
    });
  }
}

/** Number of tasks that are waiting for the user. */
function roundOf(user: string, tasks: readonly Task[]): number {
  return tasks.filter((task) => task.user === user).length;
}

/** One host may have all IPv6 addresses of a /64 network. */
function hostOf(address: string): string {
  const isIPv6 = address.includes(':') && !address.includes('.');
  return isIPv6 ? `${address.split('::', 1)[0]?.split(':').slice(0, 4).join(':')}::` : address;
}
