import { METHODS } from '../../proto/generated/descriptors.js';
import { WatchService } from '../../proto/generated/etcd_rpc.js';
import { tooLarge } from '../../proto/index.js';
import type { StreamContext } from '../grpc/call.js';
import {
  type Definition,
  type GrpcService,
  isStreaming,
  type OpenStream,
  type UnaryHandler,
} from '../grpc/call.js';
import type { GrpcServices } from '../grpc/services/handlers.js';
import { Status, toGrpcStatus } from '../grpc/status.js';
import { Batcher } from '../http/batcher.js';
import { GatewayCaller } from '../http/caller.js';
import type { Reply } from '../http/response.js';
import { sendPieces } from '../http/response.js';
import type { HttpRequest, Route, Verb } from '../http/router.js';
import { maxReceiveBytes } from '../methods/limits.js';
import type { ApiVersions } from '../methods/versions.js';
import type { CallCounts, MethodCounts } from '../metrics/grpc-calls.js';
import { GatewayErrors } from './errors.js';
import { type Json, JsonReader } from './json-reader.js';
import { JsonStream } from './json-stream.js';
import { encodeJson } from './json-to-protobuf.js';
import { PATHS, PREFIXES } from './paths.js';
import { jsonPieces } from './protobuf-to-json.js';

/** All verbs reach the routes, because etcd's gateway has its own responses to those that it doesn't serve. */
const VERBS: readonly Verb[] = ['GET', 'PUT', 'POST', 'DELETE'];
/** Base64 takes a third more than the bytes, and names and spaces take some. */
const ENCODED_SIZE = 2;
/** Number of JSON values in a request, besides those of the operations of a transaction. */
const MAX_VALUES = 10_000;
/** An operation with all its fields has fewer. A transaction has three lists of them, which may be nested. */
const VALUES_PER_OP = 50;
interface Call {
  readonly definition: Definition;
  readonly handler: GrpcService['handlers'][string];
  readonly counts: MethodCounts | undefined;
  readonly messages: { readonly request: string; readonly response: string };
}

/** What all routes share. */
interface Gateway {
  readonly context: StreamContext;
  readonly turns: Batcher;
  readonly errors: GatewayErrors;
}

/** etcd's JSON gateway: a POST for each gRPC method, with the messages as JSON. */
export function gatewayRoutes(
  services: GrpcServices,
  context: StreamContext,
  counts: CallCounts | undefined,
  versions: ApiVersions,
): Route[] {
  const errors = new GatewayErrors(versions);
  const gateway: Gateway = { context, turns: new Batcher(context.clock), errors };
  const routes: Route[] = [];
  for (const service in PATHS) {
    const { definition, handlers } = services[service as keyof typeof PATHS] ?? {};
    if (definition === undefined || handlers === undefined) continue;
    for (const [name, paths] of Object.entries(PATHS[service as keyof typeof PATHS])) {
      const method = definition[name] as Definition;
      const call: Call = {
        definition: method,
        handler: handlers[name] as Call['handler'],
        counts: counts?.of(method),
        messages: METHODS[method.path] as Call['messages'],
      };
      for (const prefix of PREFIXES)
        for (const path of paths) routes.push(routeOf(`${prefix}${path}`, call, gateway));
    }
  }
  for (const prefix of PREFIXES)
    routes.push({ path: `${prefix}/`, verbs: VERBS, serve: async () => errors.notFound });
  return routes;
}

function routeOf(path: string, call: Call, gateway: Gateway): Route {
  const serve = isStreaming(call.definition) ? stream : unary;
  return {
    path,
    verbs: VERBS,
    maxBodyBytes: ENCODED_SIZE * maxReceiveBytes(gateway.context.limits),
    serve: async (request) =>
      request.verb === 'POST' ? await serve(request, call, gateway) : gateway.errors.notAllowed,
  };
}

async function unary(
  http: HttpRequest,
  call: Call,
  { context, errors }: Gateway,
): Promise<Reply | undefined> {
  const { definition, handler, messages, counts } = call;
  let beganMs: number | undefined;
  let encoded: Buffer;
  try {
    // Like etcd, ignores what follows the first value.
    const request = decode(call, readerOf(await http.body(), context).next() ?? null, context);
    beganMs = counts?.begin();
    const method = handler as UnaryHandler<unknown, unknown>;
    encoded = definition.responseSerialize(await method(request, new GatewayCaller(http)));
  } catch (error) {
    const status = toGrpcStatus(error, context.log);
    if (beganMs !== undefined) counts?.ended(status.code, beganMs);
    return errors.answer(status);
  }
  if (beganMs !== undefined) counts?.ended(Status.OK, beganMs);
  const pieces = jsonPieces(messages.response, encoded);
  await sendPieces(http.response, { status: 200, contentType: 'application/json' }, pieces, context.clock);
  return;
}

async function stream(
  http: HttpRequest,
  call: Call,
  { context, turns, errors }: Gateway,
): Promise<Reply | undefined> {
  const { definition, handler, messages, counts } = call;
  const { response } = http;
  const requests: unknown[] = [];
  try {
    const reader = readerOf(await http.body(), context);
    if (!definition.requestStream) requests.push(decode(call, reader.next() ?? null, context));
    else
      for (let json = reader.next(); json !== undefined; json = reader.next())
        requests.push(decode(call, json, context));
  } catch (error) {
    return errors.answer(toGrpcStatus(error, context.log));
  }
  // Otherwise nothing would end the call.
  if (response.destroyed) return;
  const beganMs = counts?.begin() ?? 0;
  new JsonStream({
    caller: new GatewayCaller(http),
    open: handler as OpenStream<unknown, unknown>,
    requests,
    // etcd ends a watch only when the client leaves.
    staysOpen: definition.path === WatchService.watch.path,
    encode: definition.responseSerialize,
    format: (message) => jsonPieces(messages.response, message),
    response,
    turns,
    errors,
    log: context.log,
    ended: (code) => counts?.ended(code, beganMs),
  }).start();
  return;
}

function readerOf(body: Buffer, { limits }: StreamContext): JsonReader {
  return new JsonReader(body.toString(), MAX_VALUES + VALUES_PER_OP * limits.maxTxnOps);
}

function decode({ definition, messages }: Call, json: Json, { limits }: StreamContext): unknown {
  const encoded = encodeJson(messages.request, json);
  const max = maxReceiveBytes(limits);
  if (encoded.length <= max) return definition.requestDeserialize(encoded);
  throw tooLarge(encoded.length, max);
}
