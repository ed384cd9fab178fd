import type { ProblemFields, ReasonFields, ReportedStatus } from '../../fleet/index.js';
import {
  type ChangedKey,
  FileCheck_Result,
  PreviewedFile_Effect,
  type PreviewedFile as PreviewedFileMessage,
  type Problem,
  type Reason,
  type RenderPreviewResponse,
  type RenderReconcile,
  type RenderStatusResponse,
  type RenderWhyResponse,
  type Status,
  Status_State,
} from '../../proto/generated/render.js';
import { type State, stateName } from '../../proto/index.js';
import { findingOfProposal, isFailure } from '../../success/index.js';
import { toBase64 } from './bytes.js';
import { call, type GatewayJson, GRPC_CODE, RpcError, toEnum, toNumber } from './gateway.js';
import type { KeyWrite } from './kv.js';

/** The status of the renderer on the host that serves this page. */
export interface LocalStatus extends ReportedStatus {
  /** The host's name, as confetctl shows it. */
  readonly host: string;
  /** The name under which the host writes its reports; '' if it writes none. */
  readonly reportedAs: string;
  /** Whether files or hooks are left out, because the user may not read their keys. */
  readonly isPartial: boolean;
  /** How often each file has been replaced since the host's start. */
  readonly swaps: ReadonlyMap<string, number>;
}

export async function fetchRenderStatus(): Promise<LocalStatus> {
  const status = await call<RenderStatusResponse>('/render/status');
  return {
    changedRevision: toNumber(status.changed_revision),
    filesKnown: status.files_known === true,
    declared: (status.declared ?? []).map(
      ({ dest = '', subtrees = [], for_each: forEach = false, name = '', template = '' }) => ({
        name,
        template,
        dest,
        subtrees: [...subtrees],
        forEach,
      }),
    ),
    host: status.host ?? '',
    reportedAs: status.reported_as ?? '',
    isPartial: toNumber(status.hidden) + toNumber(status.hidden_hooks) > 0,
    problems: (status.problems ?? []).map(toProblem),
    swaps: new Map(status.resources?.map(({ dest = '', swaps }) => [dest, toNumber(swaps)])),
    sourceError: status.source_error ?? '',
    configErrors: [...(status.config_errors ?? [])],
    staleLists: (status.stale_lists ?? []).map(({ reason }) => ({ reason: reason && toReason(reason) })),
    skippedKeys: [...(status.skipped_keys ?? [])],
    sensitiveSubtrees: [...(status.sensitive_subtrees ?? [])],
    hooks: (status.hooks ?? []).map((hook) => ({
      name: hook.name ?? '',
      status: toStatus(hook.status),
      subtrees: [...(hook.subtrees ?? [])],
    })),
    resources: (status.resources ?? []).map((resource) => ({
      dest: resource.dest ?? '',
      name: resource.name ?? '',
      status: toStatus(resource.status),
      subtrees: [...(resource.subtrees ?? [])],
      cause: resource.cause && {
        revision: toNumber(resource.cause.revision),
        at: 0,
        count: 0,
        keys: (resource.cause.keys ?? []).map(toChangedKey),
      },
    })),
  };
}

/** Returns the state of a file, or that in which an attempt has left it. */
export function toState(status: { readonly state?: string | undefined } | undefined): State {
  return stateName({ state: toEnum(Status_State, status?.state) });
}

function toStatus(status: GatewayJson<Status> | undefined) {
  return {
    state: toEnum(Status_State, status?.state),
    appliedRevision: toNumber(status?.applied_revision),
    reason: status?.reason && toReason(status.reason),
    warnings: (status?.warnings ?? []).map(toReason),
  };
}

export function toProblem({ subject = '', reason, more, scope }: GatewayJson<Problem>): ProblemFields {
  return { subject, reason: reason && toReason(reason), more: toNumber(more), scope };
}

export function toReason(reason: GatewayJson<Reason>): ReasonFields {
  const {
    code = '',
    message = '',
    summary = '',
    caveat = '',
    severity = '',
    is_error: isError = false,
    rolled_back: rolledBack = false,
    item = '',
    is_expected: isExpected = false,
    by = '',
    rollout = '',
    host = '',
  } = reason;
  const steps = (reason.steps ?? []).map(
    ({ text = '', command = '', operands = [], revision, hosts = '' }) => ({
      text,
      command,
      operands: [...operands],
      revision: toNumber(revision),
      hosts,
      storeFlags: [],
      // The page has room for all steps.
      isDetail: false,
    }),
  );
  return {
    code,
    message,
    summary,
    steps,
    caveat,
    severity,
    isError,
    rolledBack,
    item,
    isExpected,
    by,
    rollout,
    host,
  };
}

export function toChangedKey({
  key,
  revision,
  deleted,
  changed_by: author,
  changed_at,
}: GatewayJson<ChangedKey>): ChangedKey {
  return {
    key: key ?? '',
    revision: toNumber(revision),
    deleted: deleted === true,
    changedBy: author && {
      user: author.user ?? '',
      certificate: author.certificate ?? '',
      account: author.account,
      member: author.member ?? '',
      isInternal: author.is_internal === true,
    },
    changedAt: toNumber(changed_at),
  };
}

/** One entry of a file's history: an attempt to bring the file up to date, and its outcome. */
export type FileHistoryEntry = GatewayJson<RenderReconcile>;

/** The state, dependencies, last diff and history of a file, as `confetctl why` shows them. */
export type FileDetails = GatewayJson<RenderWhyResponse>;

/** Maximum number of entries in each list of a file's dependencies. */
const MAX_LISTED = 20;

/** Fetches the details of one of the serving host's files, without the lists of its dependencies. */
export function fetchFileDetails(dest: string): Promise<FileDetails> {
  return call<RenderWhyResponse>('/render/why', { dest, limit: 0 });
}

/** Like {@link fetchFileDetails}, and includes those lists, and the text of the file and of its templates. */
export function fetchFileWithTexts(dest: string): Promise<FileDetails> {
  return call<RenderWhyResponse>('/render/why', { dest, limit: MAX_LISTED, texts: true });
}

/** A file that would change, or that couldn't be rendered. */
export type PreviewedFile = GatewayJson<PreviewedFileMessage>;

export type Preview = GatewayJson<RenderPreviewResponse>;

/** Whether `confetctl apply` would refuse the change. */
export function isRejectedPreview({ files = [], errors = [] }: Preview): boolean {
  const findings = files.flatMap(
    ({ effect, skipped, check }) =>
      findingOfProposal({
        effect: toEnum(PreviewedFile_Effect, effect),
        skipped,
        check: check && {
          result: toEnum(FileCheck_Result, check.result),
          detail: check.detail ?? '',
          unavailable: check.unavailable === true,
        },
      }) ?? [],
  );
  return errors.length > 0 || findings.some((finding) => isFailure(finding, {}));
}

/** Longer than the serving host's own timeout for a preview. */
const PREVIEW_TIMEOUT_MS = 35_000;

/**
 * Fetches how the writes would change the serving host's files or, given a revision, how that revision did change them.
 */
export function fetchPreview(writes: readonly Omit<KeyWrite, 'base'>[], revision = 0): Promise<Preview> {
  const keys = proposedKeys(writes);
  return call<RenderPreviewResponse>('/render/preview', { keys, revision }, PREVIEW_TIMEOUT_MS).catch(
    (error: unknown) => {
      if (!(error instanceof RpcError) || error.code !== GRPC_CODE.notFound) throw error;
      throw new RpcError(
        error.code,
        'This member has no templates to preview, because it runs with --no-render.',
      );
    },
  );
}

/** A host runs one check at a time, for at most a minute, so this leaves time to wait for another one. */
const CHECK_TIMEOUT_MS = 125_000;

/** Like {@link fetchPreview}, but also runs the services' checks on the files that would change. */
export function fetchCheck(writes: readonly Omit<KeyWrite, 'base'>[]): Promise<Preview> {
  return call<RenderPreviewResponse>('/render/check', { keys: proposedKeys(writes) }, CHECK_TIMEOUT_MS);
}

function proposedKeys(writes: readonly Omit<KeyWrite, 'base'>[]) {
  return writes.map(({ key, value }) => ({ key: toBase64(key), value: value && toBase64(value) }));
}
