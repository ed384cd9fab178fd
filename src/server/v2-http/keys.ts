import type { Clock } from '../../lib/io/index.ts';
import type { V2Event } from '../../store/v2/index.ts';
import { HttpCaller } from '../http/caller.ts';
import { cleanPath } from '../http/request-target.ts';
import { addPresetHeaders, type Reply, sendChunked } from '../http/response.ts';
import type { HttpRequest, Route } from '../http/router.ts';
import type { V2Methods } from '../methods/v2.ts';
import { catchAsReply, keyErrorReply } from './errors.ts';
import { eventJson } from './event-json.ts';
import { readForm } from './form.ts';
import { parseKeyRequest } from './key-request.ts';
import { KeyWatch, type KeyWatchDeps } from './key-watch.ts';

const PREFIX = '/v2/keys';
/** A form encodes each byte with at most three characters. */
const FORM_EXPANSION = 3;

interface KeysRouteDeps extends KeyWatchDeps {
  readonly methods: V2Methods;
  readonly clock: Clock;
  readonly maxRequestBytes: number;
}

/** `/v2/keys`: files and directories. */
export function keysRoute(deps: KeysRouteDeps): Route {
  return {
    path: `${PREFIX}/`,
    maxBodyBytes: FORM_EXPANSION * deps.maxRequestBytes,
    verbs: ['HEAD', 'GET', 'PUT', 'POST', 'DELETE'],
    serve: (request) => {
      addPresetHeaders(request.response, 'X-Etcd-Cluster-Id', deps.headers.clusterId);
      return serve(request, deps).catch(catchAsReply(keyErrorReply));
    },
  };
}

async function serve(request: HttpRequest, deps: KeysRouteDeps): Promise<Reply | undefined> {
  const { verb, response } = request;
  const { methods, headers, clock } = deps;
  const path = cleanPath(request.path.slice(PREFIX.length)).replace(/(?<=.)\/$/s, '');
  const parsed = parseKeyRequest(verb, path, await readForm(request), clock.wallMs());
  const caller = new HttpCaller(request);
  if (parsed.type === 'watch') {
    await KeyWatch.start(parsed, caller, response, deps);
    return;
  }
  const event = await (parsed.type === 'get'
    ? methods.get(parsed.query, caller)
    : methods.change(parsed.request, caller));
  const reply: Omit<Reply, 'body'> = {
    status: isCreated(event) ? 201 : 200,
    contentType: 'application/json',
    headers: headers.v2Keys(event.index),
  };
  if (parsed.type === 'change' && parsed.omitsNode)
    return { ...reply, body: `{"action":"${event.action}"}\n` };
  await sendChunked(response, reply, eventJson(event, clock.wallMs()), clock);
  return;
}

function isCreated({ action, previous }: V2Event): boolean {
  return action === 'create' || (action === 'set' && previous === undefined);
}
