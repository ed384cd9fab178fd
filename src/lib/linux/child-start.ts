import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

const NAME = 'confetd-child-start';
/** Indexes in the shared array: the token of the current holder, or `FREE`, and the counter that tokens come from. */
const HOLDER = 0;
const COUNTER = 1;
const FREE = 0;
/**
 * A thread that is terminated while it holds the lock never releases it, so a waiter takes the lock over after this time.
 * Far longer than a child takes to start.
 */
const MAX_HELD_MS = 5_000;

const lock = sharedLock();

/** Descriptors belong to the process, so all its threads share one lock: a new worker inherits the environment data. */
function sharedLock(): Int32Array {
  const shared = getEnvironmentData(NAME);
  if (shared instanceof Int32Array) return shared;
  const created = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
  setEnvironmentData(NAME, created);
  return created;
}

/**
 * Runs `task`, which starts a child process, or opens a file and then marks it close-on-exec. Only one thread
 * does either at a time: a child that started between opening and marking would inherit the file. The daemon starts
 * every child process under this lock. Calls can't be nested.
 */
export function withChildStartLock<T>(task: () => T): T {
  const token = acquire();
  try {
    return task();
  } finally {
    // If the lock was taken over meanwhile, it belongs to another thread.
    Atomics.compareExchange(lock, HOLDER, token, FREE);
    Atomics.notify(lock, HOLDER);
  }
}

/** Blocks until this thread holds the lock. Returns the token that identifies this acquisition. */
function acquire(): number {
  // Odd, so that it differs from `FREE` also when the counter wraps around.
  const token = Atomics.add(lock, COUNTER, 2) | 1;
  let expected = FREE;
  for (;;) {
    const holder = Atomics.compareExchange(lock, HOLDER, expected, token);
    if (holder === expected) return token;
    const isAbandoned = holder !== FREE && Atomics.wait(lock, HOLDER, holder, MAX_HELD_MS) === 'timed-out';
    expected = isAbandoned ? holder : FREE;
  }
}
