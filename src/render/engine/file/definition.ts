import type { Resource } from '../../confdir/index.js';
import type { Template } from '../../template/index.js';

/** What a file is made from, apart from keys. */
export interface Definition {
  readonly resource: Resource;
  /** The last valid version of its template, or else why there is none. */
  readonly template: Template | undefined;
  readonly templateError: string | undefined;
  /** The template was changed while confetd was stopped. */
  readonly isEditedOffline: boolean;
}

/** Everything that a resource says, except for its position. */
export function fingerprint(resource: Resource): string {
  return JSON.stringify({ ...resource, position: undefined });
}
