import type { Clock, Timer } from '../io/clock.ts';

/** The longest delay of a Node timer in ms (24.8 days); a longer one would fire after 1 ms. Leases can last longer. */
const MAX_DELAY_MS = 2 ** 31 - 1;

const { hrtime } = process;

/** The system's clocks and Node's timers. */
export class NodeClock implements Clock {
  /** All threads of the process have the same time. */
  monotonicMs(): number {
    // Not performance.now(), for which a short run would first have to load ten of Node's modules.
    const [seconds, nanoseconds] = hrtime();
    return seconds * 1e3 + nanoseconds / 1e6;
  }

  wallMs(): number {
    return Date.now();
  }

  schedule(delayMs: number, task: () => void): Timer {
    let timer: NodeJS.Timeout;
    const arm = (leftMs: number): void => {
      timer =
        leftMs > MAX_DELAY_MS
          ? setTimeout(() => arm(leftMs - MAX_DELAY_MS), MAX_DELAY_MS)
          : setTimeout(task, leftMs);
    };
    // Node.js prints a warning for a negative delay.
    arm(Math.max(0, delayMs));
    return { cancel: () => clearTimeout(timer) };
  }

  yield(): Promise<void> {
    return new Promise((resolve) => setImmediate(resolve));
  }
}
