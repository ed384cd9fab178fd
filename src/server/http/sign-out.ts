import { codeOf, messageOf } from '../../lib/index.ts';
import type { Method } from '../methods/method.ts';
import { GatewayCaller } from './caller.ts';
import { json } from './response.ts';
import type { Route } from './router.ts';

/** etcd's API has no such method, so the web page has a path for it. A store proxy forwards that path to a member. */
export const SIGN_OUT_PATH = '/ui/sign-out';

/** Ends the token in the header `authorization`. Status 503 means that the client should try again. */
export function signOutRoute(signOut: Method<unknown, void>): Route {
  return {
    path: SIGN_OUT_PATH,
    verbs: ['POST'],
    async serve(request) {
      try {
        await signOut({}, new GatewayCaller(request));
        return json(200, {});
      } catch (error) {
        if (codeOf(error) === undefined || codeOf(error) === 'unavailable') throw error;
        return json(403, { error: messageOf(error) });
      }
    },
  };
}
