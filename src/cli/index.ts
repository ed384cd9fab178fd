/** TODO: what it is, what it guarantees, where to start reading. */

export type { ChildExit, MemberIdentity, Ports, ServicePorts, SnapshotFiles } from './confetctl/ports.js';
export { runConfetctl } from './confetctl/run.js';
export type { Output } from './output/printer.js';
export { abbreviateList, formatElapsed, Progress, type StatusStream } from './progress.js';
export { ETCD_API_VERSION, packageVersion } from './version.js';
