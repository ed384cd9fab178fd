import { SHARED_KEYS_HEADER } from '../../lib/index.js';
import type { Member } from '../../proto/generated/etcd_rpc.js';
import type { CheckResult } from '../methods/health.js';
import type { PathMethods, PathResults } from '../methods/http-paths.js';
import type { Method } from '../methods/method.js';
import { readinessText } from './render-readiness.js';
import type { Reply } from './response.js';
import { json, text } from './response.js';
import type { Route } from './router.js';

/** How the result of each path's method is formatted. */
export type PathFormatters<Answers> = {
  readonly [Path in keyof Answers]: (answer: Answers[Path], query: URLSearchParams) => Reply;
};

/** The routes for methods that need no input except a query: GET of a fixed path. */
export function pathRoutes<Answers>(methods: PathMethods<Answers>, words: PathFormatters<Answers>): Route[] {
  const routes: Route[] = [];
  for (const path in methods) routes.push(routeOf(path, methods, words));
  return routes;
}

function routeOf<Answers, Path extends keyof Answers & string>(
  path: Path,
  methods: PathMethods<Answers>,
  words: PathFormatters<Answers>,
): Route {
  const method = methods[path] as Method<URLSearchParams, Answers[Path]>;
  return {
    path,
    verbs: ['GET'],
    serve: async (request) => {
      const query = new URLSearchParams(request.query);
      return words[path](await method(query), query);
    },
  };
}

/** `/health`, `/version` and `/members` return JSON in etcd's format. */
export const PATH_FORMATTERS: PathFormatters<PathResults> = {
  // etcd doesn't declare this one as JSON.
  '/health': ({ healthy, reason }) =>
    text(
      healthy ? 200 : 503,
      JSON.stringify({ health: String(healthy), ...(reason === undefined ? {} : { reason }) }),
    ),
  '/livez': checksText,
  '/livez/serializable_read': checksText,
  '/readyz': checksText,
  '/readyz/data_corruption': checksText,
  '/readyz/linearizable_read': checksText,
  '/readyz/non_learner': checksText,
  '/readyz/serializable_read': checksText,
  '/readyz/render': readinessText,
  '/version': ({ server, cluster, storage }) => ({
    ...json(200, { etcdserver: server, etcdcluster: cluster, storage }),
    headers: { [SHARED_KEYS_HEADER]: 'true' },
  }),
  '/members': ({ header, members }) => ({
    status: 200,
    contentType: 'application/json',
    // Without it, etcd's proxy doesn't accept the list.
    headers: { 'X-Etcd-Cluster-Id': (header?.clusterId ?? 0n).toString(16) },
    body: `[${members.map(memberJson).join(',')}]\n`,
  }),
  '/metrics': (metrics) => ({ status: 200, ...metrics }),
};

/** A line for each check if one has failed, or with `?verbose`. */
function checksText(checks: readonly CheckResult[], query: URLSearchParams): Reply {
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
