import { type Clock, sleep, type Timer } from '../../../src/lib/io/clock.ts';
import { ProcessClock } from '../process-clock.ts';
import type { World } from './world.ts';

/** One run of confetd. Once it is dead, nothing that it waits for ever happens. */
export class Process {
  readonly id: number;
  readonly startedAtMs: number;
  /** For what happens outside of the renderer, but ends with the process. */
  readonly clock: ProcessClock;
  /** The renderer's clock, which keeps track of its timers. */
  readonly rendererClock: Clock;
  /** The delays of the renderer's timers that have neither fired nor been cancelled. */
  readonly timers = new Map<Timer, number>();
  /** The calls to and from the renderer that haven't returned. */
  readonly calls = new Set<{ readonly name: string }>();
  /** The files that it has created and hasn't tried to remove or rename. */
  readonly created = new Set<string>();
  /** The directories in which it couldn't examine or read a file. */
  readonly unreadable = new Set<string>();
  /** It has rejected a pause, because it couldn't write the state directory. */
  hasRejectedPause = false;
  readonly #world: World;
  #requests: Promise<unknown> = Promise.resolve();

  constructor(world: World, id: number) {
    this.#world = world;
    this.id = id;
    this.startedAtMs = world.clock.monotonicMs();
    const clock = new ProcessClock(world.clock);
    this.clock = clock;
    this.rendererClock = {
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => clock.wallMs(),
      yield: () => clock.yield(),
      schedule: (delayMs, task) => {
        const timer = clock.schedule(delayMs, () => {
          this.timers.delete(timer);
          task();
        });
        this.timers.set(timer, delayMs);
        return {
          cancel: () => {
            this.timers.delete(timer);
            timer.cancel();
          },
        };
      },
    };
  }

  /** Keeps track of a call until it returns. */
  async call<T>(name: string, task: () => Promise<T>): Promise<T> {
    const call = { name };
    this.calls.add(call);
    try {
      return await task();
    } finally {
      this.calls.delete(call);
      if (this.clock.dead) await never();
    }
  }

  /** Makes a call that the server would finish before it shuts the renderer down. */
  request<T>(name: string, task: () => Promise<T>): Promise<T> {
    const response = this.call(name, task);
    this.#requests = Promise.allSettled([this.#requests, response]);
    return response;
  }

  async drainRequests(): Promise<void> {
    await this.#requests;
  }

  /** Lets time pass, by default as much as a system call takes. Other tasks may run meanwhile. */
  async delay(ms = this.#world.latencyMs(), signal?: AbortSignal): Promise<void> {
    if (ms > 0) await sleep(this.clock, ms, signal);
    if (this.clock.dead) await never();
    this.#world.otherAdmin.onOperation();
  }

  /** Performs an effect that others can see, unless the process is killed just before it. */
  async effect<T>(perform: () => T): Promise<T> {
    if (!this.clock.dead) this.#world.host.beforeEffect();
    return this.clock.dead ? never() : perform();
  }
}

function never(): Promise<never> {
  return new Promise(() => {});
}
