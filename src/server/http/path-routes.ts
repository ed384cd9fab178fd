import { SHARED_KEYS_HEADER } from '../../lib/index.ts';
import type { Member } from '../../proto/generated/etcd_rpc.ts';
import type { CheckResult } from '../methods/health.ts';
import type { PathMethods, PathResults } from '../methods/http-paths.ts';
import type { Method } from '../methods/method.ts';
import { RAFT_STATES } from './raft-states.ts';
import { formatRenderReadiness } from './render-readiness.ts';
import { json, type Reply, text } from './response.ts';
import type { Route } from './router.ts';

/** For each path, the function that formats the result of its method. */
export type PathFormatters<Results> = {
  readonly [Path in keyof Results]: (result: Results[Path], query: URLSearchParams) => Reply;
};

/** The routes for methods that need no input except a query: GET of a fixed path. */
export function pathRoutes<Results>(
  methods: PathMethods<Results>,
  formatters: PathFormatters<Results>,
): Route[] {
  const routes: Route[] = [];
  for (const path in methods) routes.push(pathRoute(path, methods, formatters));
  return routes;
}

function pathRoute<Results, Path extends keyof Results & string>(
  path: Path,
  methods: PathMethods<Results>,
  formatters: PathFormatters<Results>,
): Route {
  const method = methods[path] as Method<URLSearchParams, Results[Path]>;
  return {
    path,
    verbs: ['GET'],
    serve: async (request) => {
      const query = new URLSearchParams(request.query);
      return formatters[path](await method(query), query);
    },
  };
}

/** `/health`, `/version` and `/members` return JSON in etcd's format. */
export const PATH_FORMATTERS: PathFormatters<PathResults> = {
  // etcd sends this JSON with the content type text/plain.
  '/health': ({ healthy, reason }) =>
    text(
      healthy ? 200 : 503,
      JSON.stringify({ health: String(healthy), ...(reason === undefined ? {} : { reason }) }),
    ),
  '/livez': formatChecks,
  '/livez/serializable_read': formatChecks,
  '/readyz': formatChecks,
  '/readyz/data_corruption': formatChecks,
  '/readyz/linearizable_read': formatChecks,
  '/readyz/non_learner': formatChecks,
  '/readyz/serializable_read': formatChecks,
  '/readyz/render': formatRenderReadiness,
  '/version': ({ server, cluster, storage }) => ({
    ...json(200, { etcdserver: server, etcdcluster: cluster, storage }),
    headers: { [SHARED_KEYS_HEADER]: 'true' },
  }),
  '/members': ({ header, members }) => ({
    status: 200,
    contentType: 'application/json',
    // etcd's proxy rejects a list without this header.
    headers: { 'X-Etcd-Cluster-Id': (header?.clusterId ?? 0n).toString(16) },
    body: `[${members.map(memberJson).join(',')}]\n`,
  }),
  '/metrics': (metrics) => ({ status: 200, ...metrics }),
  '/debug/vars': ({ fileDescriptorLimit, memberId, term, committedIndex, leader, role, appliedIndex }) =>
    json(200, {
      file_descriptor_limit: fileDescriptorLimit,
      'raft.status': {
        id: memberId.toString(16),
        term,
        commit: committedIndex,
        lead: leader.toString(16),
        raftState: RAFT_STATES[role],
        applied: appliedIndex,
      },
    }),
};

/** Lists each check if one has failed, or with `?verbose`. */
function formatChecks(checks: readonly CheckResult[], query: URLSearchParams): Reply {
  const lines = checks.map(({ name, failure }) =>
    failure === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`,
  );
  if (checks.some(({ failure }) => failure !== undefined)) return text(503, lines.join(''));
  return text(200, `${query.has('verbose') ? lines.join('') : ''}ok\n`);
}

/** IDs are 64-bit JSON numbers, and fields that a member hasn't published yet are omitted. */
function memberJson({ ID, name, peerURLs, clientURLs, isLearner }: Member): string {
  const fields = {
    peerURLs,
    isLearner: isLearner ? true : undefined,
    name: name === '' ? undefined : name,
    clientURLs: clientURLs.length === 0 ? undefined : clientURLs,
  };
  return `{"id":${ID},${JSON.stringify(fields).slice(1)}`;
}
