import type { Resource } from '../../confdir/index.js';
import type { FileVersion } from '../core/record.js';
import type { FileDiff } from '../core/types.js';
import type { Observed } from '../disk/observe.js';
import type { Dirty } from './dirty.js';
import type { ManagedFile } from './managed-file.js';

/** What a file should be. */
export interface Desired {
  /** Undefined if the file is to be removed, because its item is gone. */
  readonly content: Buffer | undefined;
  readonly version: FileVersion;
  /** Of the keys that it was rendered from. That of `version` is older if they haven't changed since. */
  readonly revision: number;
}

/** A file that differs, with all that is needed to replace it. */
export interface Replacement {
  readonly file: ManagedFile;
  /** That of the file, with the role and the checks of this change. */
  readonly resource: Resource;
  readonly dirty: Dirty;
  readonly change: FileDiff;
  readonly desired: Desired;
  readonly observed: Observed;
  /** It is only repaired: nothing that it is rendered from has changed. */
  readonly isDrift: boolean;
}
