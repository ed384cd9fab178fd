/**
 * The interfaces through which all other code reaches time, disk, randomness, DNS and the log, and helpers on top of
 * them. Nothing here performs I/O. main/ passes in the implementations of ../node/, and tests pass in simulated ones, so
 * that one seed determines a whole run. Start with clock.ts and disk.ts.
 */

export { BlockingWritePolicy } from './blocking-writes.js';
export {
  type Clock,
  DeadlineError,
  type Delay,
  retryFor,
  sleep,
  type Timer,
  unlessAborted,
  withDeadline,
  withTimeout,
} from './clock.js';
export {
  type Disk,
  type DiskFile,
  type ReadOnlyDisk,
  type ReadOnlyFile,
  readFile,
  writeFile,
} from './disk.js';
export type { Dns } from './dns.js';
export type { HttpRequest, HttpResponse, SendHttp } from './http.js';
export { KeepAlive, type KeepAliveLimits } from './keep-alive.js';
export { isLogged, type Log, type LogLevel, logTo, logUnexpected, silentLog } from './log.js';
export type { Memory } from './memory.js';
export type { Random } from './random.js';
export { rateLimitedLog } from './rate-limited-log.js';
export { etcdSrvRecords, etcdSrvUrls, srvAddresses } from './srv.js';
