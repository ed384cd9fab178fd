import type { Clock } from '../../lib/io/index.js';
import type { V2Event } from '../../store/v2/index.js';
import { HttpCaller } from '../http/caller.js';
import { cleanPath } from '../http/request-target.js';
import { preset, type Reply, sendPieces } from '../http/response.js';
import type { HttpRequest, Route } from '../http/router.js';
import type { V2Methods } from '../methods/v2.js';
import { keyErrorAnswer, refusedWith } from './errors.js';
import { eventJson } from './event-json.js';
import { readForm } from './form.js';
import { parseKeyRequest } from './key-request.js';
import { KeyWatch, type WatchParts } from './key-watch.js';

const PREFIX = '/v2/keys';
/** A form encodes each byte with at most three characters. */
const ENCODED_SIZE = 3;

interface KeyParts extends WatchParts {
  readonly methods: V2Methods;
  readonly clock: Clock;
  readonly maxRequestBytes: number;
}

/** `/v2/keys`: files and directories. */
export function keysRoute(parts: KeyParts): Route {
  return {
    path: `${PREFIX}/`,
    maxBodyBytes: ENCODED_SIZE * parts.maxRequestBytes,
    verbs: ['HEAD', 'GET', 'PUT', 'POST', 'DELETE'],
    serve: (request) => {
      preset(request.response, 'X-Etcd-Cluster-Id', parts.headers.clusterId);
      return serve(request, parts).catch(refusedWith(keyErrorAnswer));
    },
  };
}

async function serve(request: HttpRequest, parts: KeyParts): Promise<Reply | undefined> {
  const { verb, response } = request;
  const { methods, headers, clock } = parts;
  const path = cleanPath(request.path.slice(PREFIX.length)).replace(/(?<=.)\/$/s, '');
  const asked = parseKeyRequest(verb, path, await readForm(request), clock.wallMs());
  const caller = new HttpCaller(request);
  if (asked.is === 'watch') {
    await KeyWatch.start(asked, caller, response, parts);
    return;
  }
  const event = await (asked.is === 'get'
    ? methods.get(asked.query, caller)
    : methods.change(asked.request, caller));
  const answer: Omit<Reply, 'body'> = {
    status: isCreated(event) ? 201 : 200,
    contentType: 'application/json',
    headers: headers.ofKeys(event.index),
  };
  if (asked.is === 'change' && asked.isQuiet) return { ...answer, body: `{"action":"${event.action}"}\n` };
  await sendPieces(response, answer, eventJson(event, clock.wallMs()), clock);
  return;
}

function isCreated({ action, previous }: V2Event): boolean {
  return action === 'create' || (action === 'set' && previous === undefined);
}
