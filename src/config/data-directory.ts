import { resolve } from 'node:path';
import { type DaemonFlags, DEFAULT_QUOTA_BYTES } from './flags.js';

/** Where a member or a proxy keeps its data. */
export function dataDirectory(flags: DaemonFlags): string {
  return resolve(flags['data-dir'] || `${flags.name}.etcd`);
}

export function quotaBytes(flags: DaemonFlags): number {
  return flags['quota-backend-bytes'] || DEFAULT_QUOTA_BYTES;
}
