import type { Control } from '../../fleet/index.ts';

/** `confetctl ACTION DEST --hosts HOSTS`. `dest` is undefined for all files and hooks. */
export interface HostControl {
  readonly action: Control['action'];
  readonly dest: string | undefined;
  readonly hosts: readonly string[];
}
