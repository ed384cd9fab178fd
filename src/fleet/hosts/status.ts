import type {
  HookStatus,
  Problem,
  Reason,
  RenderStatusResponse,
  ResourceStatus,
  Status,
} from '../../proto/generated/render.js';

/** The part of a renderer's status that a host's records are derived from. The page has no more of it than this. */
export interface ReportedStatus
  extends Pick<
    RenderStatusResponse,
    | 'changedRevision'
    | 'configErrors'
    | 'declared'
    | 'filesKnown'
    | 'sensitiveSubtrees'
    | 'skippedKeys'
    | 'sourceError'
  > {
  readonly problems: readonly ProblemFields[];
  readonly staleLists: readonly { readonly reason: ReasonFields | undefined }[];
  readonly resources: readonly FileStatus[];
  readonly hooks: readonly (Pick<HookStatus, 'name' | 'subtrees'> & Pick<FileStatus, 'status'>)[];
}

export interface FileStatus extends Pick<ResourceStatus, 'name' | 'dest' | 'subtrees' | 'cause'> {
  readonly status:
    | (Pick<Status, 'state' | 'appliedRevision' | 'triesNewerChange'> & {
        readonly reason: ReasonFields | undefined;
        readonly warnings: readonly ReasonFields[];
      })
    | undefined;
}

export interface ProblemFields extends Omit<Problem, 'reason'> {
  readonly reason: ReasonFields | undefined;
}

/** The fields of a reason that are reported. The others, such as the output of a command, are quoted in its message. */
export type ReasonFields = Pick<
  Reason,
  | 'code'
  | 'message'
  | 'summary'
  | 'steps'
  | 'caveat'
  | 'severity'
  | 'isError'
  | 'rolledBack'
  | 'item'
  | 'isExpected'
  | 'by'
  | 'rollout'
  | 'host'
>;
