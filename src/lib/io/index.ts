/** TODO: what it is, what it guarantees, where to start reading. */

export { type Clock, type Rest, sleep, type Timer, unlessAborted, within } from './clock.js';
export { withDeadline } from './deadline.js';
export { DirectWrites } from './direct-writes.js';
export { type Disk, type DiskFile, readFile, writeFile } from './disk.js';
export type { Dns, SrvTarget } from './dns.js';
export type { HttpRequest, HttpResponse, SendHttp } from './http.js';
export { KeepAlive, type KeepAliveLimits } from './keep-alive.js';
export { type Log, type LogLevel, logTo, silentLog } from './log.js';
export type { Memory } from './memory.js';
export type { Random } from './random.js';
export { sparingLog } from './sparing-log.js';
