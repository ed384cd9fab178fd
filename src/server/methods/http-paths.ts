import { ConfetdError, messageOf } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { MemberListResponse } from '../../proto/generated/etcd_rpc.ts';
import type { RenderStatusResponse } from '../../proto/generated/render.ts';
import type { BriefStatus, FileSelection } from '../../proto/index.ts';
import type { MemberService, MemberStatistics, MemberStatus } from '../../store/index.ts';
import { fileDescriptorLimit } from '../metrics-registry/file-descriptors.ts';
import type { Registry } from '../metrics-registry/registry.ts';
import { type CheckResult, checkPaths, type Health, memberHealth } from './health.ts';
import { type Method, method } from './method.ts';
import type { RenderControl } from './render-control.ts';
import { redactStatus } from './render-redaction.ts';
import { StatusPoller } from './render-status.ts';
import type { ApiVersions } from './versions.ts';

/** The result of each HTTP path; http/path-routes.ts formats it. */
export interface PathResults {
  readonly '/health': Health;
  /** Whether this process works. */
  readonly '/livez': readonly CheckResult[];
  readonly '/livez/serializable_read': readonly CheckResult[];
  /** Whether reads and writes are served. */
  readonly '/readyz': readonly CheckResult[];
  readonly '/readyz/data_corruption': readonly CheckResult[];
  readonly '/readyz/linearizable_read': readonly CheckResult[];
  readonly '/readyz/non_learner': readonly CheckResult[];
  readonly '/readyz/serializable_read': readonly CheckResult[];
  /** The renderer's status, or the reason why there is none. */
  readonly '/readyz/render': BriefStatus | string;
  readonly '/version': ApiVersions;
  readonly '/members': MemberListResponse;
  /** In the Prometheus text format. */
  readonly '/metrics': { readonly contentType: string; readonly body: string };
  readonly '/debug/vars': DebugVariables;
}

/** What etcd adds to Go's own variables. Those include the command line, which may contain passwords. */
export interface DebugVariables extends MemberStatus, Pick<MemberStatistics, 'memberId' | 'role'> {
  readonly fileDescriptorLimit: number | undefined;
}

/** Each port serves some of the paths. The methods receive the query. */
export type PathMethods<Results = PathResults> = {
  readonly [Path in keyof Results]?: Method<URLSearchParams, Results[Path]>;
};

interface MemberPathDeps {
  readonly member: MemberService;
  readonly clock: Clock;
  readonly versions: ApiVersions;
  readonly render?: RenderControl;
  readonly registry?: Registry;
}

/** The paths on a member's client port. */
export function memberPaths({ member, clock, versions, render, registry }: MemberPathDeps): PathMethods {
  return {
    '/health': memberHealth(member, clock, registry),
    ...checkPaths(member, clock),
    '/version': version(versions),
    ...(render === undefined ? {} : { '/readyz/render': renderReadiness(render, clock) }),
    ...(registry === undefined
      ? {}
      : { '/metrics': metrics(registry), '/debug/vars': debugVariables(member) }),
  };
}

function debugVariables(member: MemberService): Method<unknown, DebugVariables> {
  return method({
    permission: 'none',
    run: async () => {
      const { memberId, role } = member.statistics();
      return { ...member.status(), memberId, role, fileDescriptorLimit: await fileDescriptorLimit() };
    },
  });
}

/** The paths that members request from each other; there may be no member yet. */
export function peerPaths(versions: ApiVersions, member: () => MemberService | undefined): PathMethods {
  return {
    '/members': method({
      permission: 'none',
      run: async () => {
        const list = await member()?.memberList({ linearizable: false });
        if (list === undefined) throw new ConfetdError('unavailable', 'the member is starting');
        // The ID of a member that hasn't started is hidden, because the first peer to connect with it becomes that
        // member.
        return {
          ...list,
          members: list.members.map((listed) => (listed.name === '' ? { ...listed, ID: 0n } : listed)),
        };
      },
    }),
    '/version': version(versions),
  };
}

/** The paths of a daemon without a member. It is healthy while it can watch the backend that its keys come from. */
export function renderPaths(
  render: RenderControl,
  registry: Registry,
  clock: Clock,
  redactsErrors: boolean,
): PathMethods {
  return {
    '/health': method({
      permission: 'none',
      run: async () => {
        const { sourceError } = await sourceStatus(render, redactsErrors);
        return sourceError === '' ? { healthy: true } : { healthy: false, reason: sourceError };
      },
    }),
    '/livez': livez,
    '/readyz/render': renderReadiness(render, clock),
    '/metrics': metrics(registry),
  };
}

/** The liveness check of a daemon without a member, which passes whenever the process responds. */
export const livez: Method<unknown, readonly CheckResult[]> = method({
  permission: 'none',
  run: async () => [],
});

function version(versions: ApiVersions): Method<unknown, ApiVersions> {
  return method({ permission: 'none', run: async () => versions });
}

export function metrics(registry: Registry): Method<unknown, PathResults['/metrics']> {
  return method({
    permission: 'none',
    run: () => registry.scrape(),
  });
}

/**
 * `/readyz/render`. Errors are always redacted: they may quote any file, and health checks are public even where the
 * keys aren't.
 */
export function renderReadiness(
  render: Pick<RenderControl, 'briefStatus'>,
  clock: Clock,
): Method<URLSearchParams, BriefStatus | string> {
  const poller = new StatusPoller(
    { briefStatus: (files) => render.briefStatus(files).then(redactErrors, throwRedacted) },
    clock,
  );
  return method({ permission: 'none', run: (query) => poller.fresh(filesOf(query)) });
}

function filesOf(query: URLSearchParams): FileSelection {
  const dest = query.get('dest');
  if (dest !== null) return { dest };
  return query.has('verbose') ? 'all' : 'unready';
}

export type SourceStatus = Pick<
  RenderStatusResponse,
  'source' | 'sourceState' | 'sourceWhere' | 'sourceRevision' | 'sourceError'
>;

/** The state of the renderer's source, for health checks, which need no user. */
export async function sourceStatus(
  render: Pick<RenderControl, 'briefStatus'>,
  redactsErrors: boolean,
): Promise<SourceStatus> {
  if (!redactsErrors) return await render.briefStatus('none');
  const status = await render.briefStatus('none').catch(throwRedacted);
  return { ...status, sourceError: redactSourceError(status) };
}

function throwRedacted(error: unknown): never {
  throw new ConfetdError('unavailable', redact(messageOf(error)));
}

function redactSourceError({
  sourceAuthError,
  sourceError,
}: Pick<RenderStatusResponse, 'sourceAuthError' | 'sourceError'>): string {
  return (sourceAuthError === '' ? '' : `${sourceAuthError}: `) + redact(sourceError);
}

const REDACTED = 'see confetctl status';

function redactErrors(status: BriefStatus): BriefStatus {
  return {
    ...status,
    notableFiles: status.notableFiles.map((resource) => ({
      ...resource,
      status: resource.status && redactStatus(resource.status, REDACTED),
    })),
    hooks: status.hooks.map((hook) => ({
      ...hook,
      lastRun: undefined,
      lastOutput: '',
      status: hook.status && redactStatus(hook.status, REDACTED),
    })),
    configErrors: status.configErrors.map(redact),
    sourceError: redactSourceError(status),
  };
}

/** Errors may quote keys and the output of commands. */
function redact(error: string): string {
  return error === '' ? '' : REDACTED;
}
