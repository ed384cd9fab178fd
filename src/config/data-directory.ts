import { resolve } from 'node:path';
import { type DaemonFlags, DEFAULT_QUOTA_BYTES } from './flags.ts';

/** Where a member or a proxy keeps its data. */
export function dataDirectory(flags: DaemonFlags): string {
  return resolve(flags['data-dir'] || `${flags.name}.etcd`);
}

/** The directory that --state-dir names; undefined by default, and for `none`. */
export function namedStateDirectory({ 'state-dir': given }: DaemonFlags): string | undefined {
  return given === '' || given === 'none' ? undefined : resolve(given);
}

export function quotaBytes(flags: DaemonFlags): number {
  return flags['quota-backend-bytes'] || DEFAULT_QUOTA_BYTES;
}
