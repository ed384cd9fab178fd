/**
 * The interfaces through which all other code reaches time, disk, randomness, DNS and the log, and helpers on top of
 * them. Nothing here performs I/O. main/ passes in the implementations of ../node/, and tests pass in simulated ones, so
 * that one seed determines a whole run. Start with clock.ts and disk.ts.
 */

export { BlockingWritePolicy } from './blocking-writes.ts';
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
} from './clock.ts';
export {
  type Disk,
  type DiskFile,
  fileSize,
  type ReadOnlyDisk,
  type ReadOnlyFile,
  readFile,
  writeFile,
} from './disk.ts';
export type { Dns } from './dns.ts';
export type { HttpRequest, HttpResponse, SendHttp } from './http.ts';
export { KeepAlive, type KeepAliveLimits } from './keep-alive.ts';
export { isLogged, type Log, type LogLevel, logTo, logUnexpected, silentLog } from './log.ts';
export type { Memory } from './memory.ts';
export type { Random } from './random.ts';
export { rateLimitedLog } from './rate-limited-log.ts';
export { etcdSrvRecords, etcdSrvUrls, srvAddresses } from './srv.ts';
