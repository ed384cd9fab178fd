import type { Requester } from '../../../proto/generated/member.js';
import type { SoftState } from '../../raft/index.js';

/** Events that the parts of a member that act on their own listen to. */
export type News =
  | { readonly is: 'leader'; readonly state: SoftState }
  /** The members of the cluster may have changed, or have become known. */
  | { readonly is: 'members'; readonly requester?: Requester | undefined }
  | { readonly is: 'tick'; readonly nowMs: number };

/** Something that a member does on its own. */
export interface Duty {
  hear(news: News): void;
}
