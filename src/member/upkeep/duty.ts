import type { SoftState } from '../../raft/types.js';
import type { RequestKind } from '../log/request-codec.js';

/** Events that the parts of a member that act on their own listen to. */
export type News =
  | { readonly is: 'leader'; readonly state: SoftState }
  /** The members of the cluster may have changed, or have become known. */
  | { readonly is: 'members' }
  | { readonly is: 'tick'; readonly nowMs: number };

/** Something that a member does on its own. */
export interface Duty {
  hear(news: News): void;
}

export interface OwnRequest {
  /** For the log message "could not …". */
  readonly what: string;
  readonly kind: RequestKind;
  /** Whether the request is void once another member leads. */
  readonly asLeader?: boolean;
  /** Called when the request was applied or has failed. */
  readonly ended: () => void;
}

/** How the member proposes its own requests. */
export interface OwnRequests {
  /** Logs a failure. The caller tries again the next time the duty is due. */
  attempt(request: OwnRequest): void;
}
