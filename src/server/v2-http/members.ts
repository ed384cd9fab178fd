import * as v from 'valibot';
import { ConfetdError, codeOf, parseUnixUrl } from '../../lib/index.ts';
import { findJsonSyntaxError, type GoJson, isRecord, jsonKind, parseJson } from '../../lib/text/index.ts';
import type { Member } from '../../proto/generated/etcd_rpc.ts';
import { HttpCaller } from '../http/caller.ts';
import { addPresetHeaders, jsonLine, type Reply, text } from '../http/response.ts';
import type { HttpRequest, Route } from '../http/router.ts';
import type { MethodTable } from '../methods/table.ts';
import type { V2Methods } from '../methods/v2.ts';
import { catchAsReply, isUnauthorized, messageReply, unauthorizedReply } from './errors.ts';

const PREFIX = '/v2/members';
const MAX_BODY_BYTES = 64 * 1024;

interface MemberMethods {
  readonly v2: V2Methods;
  readonly cluster: MethodTable['Cluster'];
  readonly clusterId: string;
}

/** `/v2/machines`: the client URLs of all members. */
export function machinesRoute(v2: V2Methods): Route {
  const list = async (request: HttpRequest) => {
    const members = await v2.members(undefined, new HttpCaller(request));
    return text(200, members.flatMap(({ clientURLs }) => clientURLs).join(', '));
  };
  return {
    path: '/v2/machines',
    verbs: ['GET', 'HEAD'],
    serve: (request) => list(request).catch(catchAsReply(errorReply)),
  };
}

/** `/v2/members`: lists, adds, updates and removes members. */
export function membersRoute(methods: MemberMethods): Route {
  return {
    path: `${PREFIX}/`,
    verbs: ['GET', 'POST', 'DELETE', 'PUT'],
    maxBodyBytes: MAX_BODY_BYTES,
    serve: async (request) => {
      addPresetHeaders(request.response, 'X-Etcd-Cluster-Id', methods.clusterId);
      const name = request.path.slice(PREFIX.length + 1);
      return await HANDLERS[request.verb](methods, name, request).catch(catchAsReply(errorReply));
    },
  };
}

type Serve = (methods: MemberMethods, name: string, request: HttpRequest) => Promise<Reply>;

const read: Serve = async ({ v2 }, name, request) => {
  const caller = new HttpCaller(request);
  if (name === '') return jsonLine(200, { members: (await v2.members(undefined, caller)).map(toV2Member) });
  if (name !== 'leader') return messageReply(404, 'Not found');
  const leader = await v2.leader(undefined, caller);
  return leader === undefined ? messageReply(503, 'During election') : jsonLine(200, toV2Member(leader));
};

const add: Serve = async ({ cluster }, _name, request) => {
  const peerURLs = await readPeerUrls(request);
  const { member } = await cluster.memberAdd({ peerURLs, isLearner: false }, new HttpCaller(request));
  return jsonLine(201, member === undefined ? {} : toV2Member(member));
};

const update: Serve = (methods, name, request) =>
  change(methods, name, async (ID) => {
    const peerURLs = await readPeerUrls(request);
    await methods.cluster.memberUpdate({ ID, peerURLs }, new HttpCaller(request));
  });

const remove: Serve = (methods, name, request) =>
  change(methods, name, async (ID) => {
    await methods.cluster.memberRemove({ ID }, new HttpCaller(request));
  });

const HANDLERS = { GET: read, HEAD: read, POST: add, PUT: update, DELETE: remove } as const;

async function change(
  { v2 }: MemberMethods,
  name: string,
  apply: (id: bigint) => Promise<void>,
): Promise<Reply> {
  if (name === '') return text(405, 'Method Not Allowed\n');
  const unknown = messageReply(404, `No such member: ${name}`);
  if (!/^[0-9a-f]{1,16}$/i.test(name)) return unknown;
  const id = BigInt(`0x${name}`);
  try {
    await apply(id);
    return { status: 204, body: '' };
  } catch (error) {
    if (codeOf(error) !== 'not_found') throw error;
    return (await v2.isRemoved(id)) ? messageReply(410, `Member permanently removed: ${name}`) : unknown;
  }
}

/** Reads `{"peerURLs":["http://10.0.0.1:2380"]}`. Throws with etcd's messages. */
async function readPeerUrls({ headers, body }: HttpRequest): Promise<string[]> {
  const header = headers['content-type'] ?? '';
  const type = header.includes(';') ? (header.split(';', 1)[0] ?? '').trim().toLowerCase() : header;
  if (type !== 'application/json')
    throw new UnsupportedMediaTypeError(`Bad Content-Type ${type}, accept application/json`);
  const json = (await body()).toString('utf8');
  const urls = parsePeerUrlsJson(json);
  if (urls.length === 0) throw new ConfetdError('invalid_argument', 'no valid URLs given');
  for (const url of urls) {
    const problem = checkPeerUrl(url.trim());
    if (problem !== undefined) throw new ConfetdError('invalid_argument', `${problem}: ${url.trim()}`);
  }
  return urls;
}

class UnsupportedMediaTypeError extends ConfetdError {
  constructor(message: string) {
    super('invalid_argument', message);
  }
}

/** Formats a value of the wrong type as Go's encoding/json does. */
function cannotUnmarshal(target: string): (issue: v.BaseIssue<unknown>) => string {
  return ({ input }) => `json: cannot unmarshal ${jsonKind(input)} into ${target}`;
}

/** As in Go, `null` counts as a missing value. */
const MemberRequest = v.nullable(
  v.pipe(
    // `v.object` alone would accept an array.
    v.custom(isRecord, cannotUnmarshal('an object such as {"peerURLs":["http://10.0.0.1:2380"]}')),
    v.object({
      peerURLs: v.nullish(
        v.array(
          v.string(cannotUnmarshal('Go struct field .peerURLs of type string')),
          cannotUnmarshal('Go struct field .peerURLs of type []string'),
        ),
      ),
    }),
  ),
);

function parsePeerUrlsJson(json: string): string[] {
  const parsed = parseJson(json);
  if (parsed === undefined) throw new ConfetdError('invalid_argument', findJsonSyntaxError(json).message);
  const result = v.safeParse(MemberRequest, parsed);
  if (!result.success) throw new ConfetdError('invalid_argument', result.issues[0].message);
  return result.output?.peerURLs ?? [];
}

/** Returns etcd's message if the URL is invalid. */
function checkPeerUrl(url: string): string | undefined {
  if (parseUnixUrl(url) !== undefined) return undefined;
  const [, scheme, host, rest] = /^([a-z]+):\/\/([^/?#]*)(.*)$/i.exec(url) ?? [];
  if (scheme === undefined || !/^https?$/i.test(scheme))
    return 'URL scheme must be http, https, unix, or unixs';
  if (!/^[^:]+:\d+$|^\[[^\]]+\]:\d+$/.test(host ?? ''))
    return 'URL address does not have the form "host:port"';
  return rest === '' ? undefined : 'URL must not contain a path';
}

function errorReply(error: ConfetdError): Reply {
  const { code, message } = error;
  if (isUnauthorized(error)) return unauthorizedReply();
  if (error instanceof UnsupportedMediaTypeError) return messageReply(415, message);
  if (code === 'invalid_argument') return messageReply(400, message);
  // Such as a peer URL that another member has.
  if (code === 'failed_precondition') return messageReply(409, message);
  return messageReply(code === 'unavailable' ? 503 : 500, message);
}

function toV2Member({ ID, name, peerURLs, clientURLs }: Member): GoJson {
  return { id: ID.toString(16), name, peerURLs, clientURLs };
}
