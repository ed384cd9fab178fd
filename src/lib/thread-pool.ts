// libuv's thread pool, which all threads of the process share. A sync occupies one of its threads until the disk is done.
import { access } from 'node:fs';

/** The size unless UV_THREADPOOL_SIZE is set. libuv's own default is four. */
const DEFAULT_SIZE = 32;
/** libuv's limit. */
const MAX_SIZE = 1_024;
/** Threads that rendered files leave free, so that the WAL never waits behind them. */
const RESERVED = 4;

/** Starts the pool with confetd's default size. Call it before the pool's first task, at which libuv reads the size. */
export function startThreadPool(): void {
  if (process.env.UV_THREADPOOL_SIZE !== undefined) return;
  process.env.UV_THREADPOOL_SIZE = String(DEFAULT_SIZE);
  access('/', () => {});
  // Otherwise templates and child processes would see the variable.
  delete process.env.UV_THREADPOOL_SIZE;
}

/** How many threads of the pool may sync rendered files, in a process that has this environment. */
export function threadsForFiles({ UV_THREADPOOL_SIZE: given }: Readonly<NodeJS.ProcessEnv>): number {
  // Like libuv, this ignores what follows the digits, and takes any other text for the smallest size.
  const size = given === undefined ? DEFAULT_SIZE : Number.parseInt(given, 10) || 1;
  return Math.max(1, Math.min(size, MAX_SIZE) - RESERVED);
}
