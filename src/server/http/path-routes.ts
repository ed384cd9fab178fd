import type { Method } from '../methods/method.js';
import type { PathMethods } from '../methods/paths.js';
import type { HttpAnswer } from './answer.js';
import type { Route } from './route.js';

/** How the result of each path's method is formatted. */
export type Words<Answers> = {
  readonly [Path in keyof Answers]: (answer: Answers[Path], query: URLSearchParams) => HttpAnswer;
};

/** The routes for methods that need no input except a query: GET of a fixed path. */
export function pathRoutes<Answers>(methods: PathMethods<Answers>, words: Words<Answers>): Route[] {
  const routes: Route[] = [];
  for (const path in methods) routes.push(routeOf(path, methods, words));
  return routes;
}

function routeOf<Answers, Path extends keyof Answers & string>(
  path: Path,
  methods: PathMethods<Answers>,
  words: Words<Answers>,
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
