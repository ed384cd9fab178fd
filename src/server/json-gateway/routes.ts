import { METHODS } from '../../proto/generated/descriptors.ts';
import { tooLarge } from '../../proto/index.ts';
import {
  type Definition,
  type GrpcService,
  isStreaming,
  type OpenStream,
  type StreamContext,
  type UnaryHandler,
} from '../grpc/call.ts';
import type { CallCounts, MethodCounts } from '../grpc/call-counts.ts';
import type { GrpcServices } from '../grpc/services/handlers.ts';
import { Status, toGrpcStatus } from '../grpc/status.ts';
import { Batcher } from '../http/batcher.ts';
import { GatewayCaller } from '../http/caller.ts';
import { type Reply, sendChunked } from '../http/response.ts';
import type { HttpRequest, Route, Verb } from '../http/router.ts';
import { maxReceiveBytes } from '../methods/limits.ts';
import { deserializeRequest } from '../methods/nesting.ts';
import type { ApiVersions } from '../methods/versions.ts';
import { GatewayErrors } from './errors.ts';
import { type Json, JsonReader } from './json-reader.ts';
import { JsonStream } from './json-stream.ts';
import { jsonToProtobuf } from './json-to-protobuf.ts';
import { PATHS, PREFIXES } from './paths.ts';
import { protobufToJson } from './protobuf-to-json.ts';

/** All verbs reach the routes, because etcd's gateway has its own responses to those that it doesn't serve. */
const VERBS: readonly Verb[] = ['GET', 'PUT', 'POST', 'DELETE'];
/** How much larger a message may be as JSON: base64 adds a third, and field names and whitespace add more. */
const JSON_EXPANSION = 2;
/** The limit for JSON values in a request, besides those in the operations of a transaction. */
const MAX_VALUES = 10_000;
/**
 * The allowance for each of max-txn-ops. One operation has far fewer values, but a transaction has three lists, which
 * may be nested.
 */
const VALUES_PER_OP = 50;

interface GatewayMethod {
  readonly definition: Definition;
  readonly handler: GrpcService['handlers'][string];
  readonly counts: MethodCounts | undefined;
  readonly messages: { readonly request: string; readonly response: string };
}

type GatewayContext = Omit<StreamContext, 'headers'>;

/** The state that all routes share. */
interface Gateway {
  readonly context: GatewayContext;
  readonly batcher: Batcher;
  readonly errors: GatewayErrors;
}

/** etcd's JSON gateway: a POST for each gRPC method, with the messages as JSON. */
export function gatewayRoutes(
  services: GrpcServices,
  context: GatewayContext,
  counts: CallCounts | undefined,
  versions: ApiVersions,
): Route[] {
  const errors = new GatewayErrors(versions);
  const gateway: Gateway = { context, batcher: new Batcher(context.clock), errors };
  const routes: Route[] = [];
  for (const service in PATHS) {
    const { definition, handlers } = services[service as keyof typeof PATHS] ?? {};
    if (definition === undefined || handlers === undefined) continue;
    for (const [name, paths] of Object.entries(PATHS[service as keyof typeof PATHS])) {
      const methodDefinition = definition[name] as Definition;
      const method: GatewayMethod = {
        definition: methodDefinition,
        handler: handlers[name] as GatewayMethod['handler'],
        counts: counts?.of(methodDefinition),
        messages: METHODS[methodDefinition.path] as GatewayMethod['messages'],
      };
      for (const prefix of PREFIXES)
        for (const path of paths) routes.push(methodRoute(`${prefix}${path}`, method, gateway));
    }
  }
  for (const prefix of PREFIXES)
    routes.push({ path: `${prefix}/`, verbs: VERBS, serve: async () => errors.notFound });
  return routes;
}

function methodRoute(path: string, method: GatewayMethod, gateway: Gateway): Route {
  const serve = isStreaming(method.definition) ? serveStream : serveUnary;
  return {
    path,
    verbs: VERBS,
    maxBodyBytes: JSON_EXPANSION * maxReceiveBytes(gateway.context.limits),
    serve: async (request) =>
      request.verb === 'POST' ? await serve(request, method, gateway) : gateway.errors.notAllowed,
  };
}

async function serveUnary(
  http: HttpRequest,
  method: GatewayMethod,
  { context, errors }: Gateway,
): Promise<Reply | undefined> {
  const { definition, handler, messages, counts } = method;
  let startMs: number | undefined;
  let encoded: Buffer;
  try {
    // Like etcd, ignores what follows the first value.
    const request = decode(method, jsonReader(await http.body(), context).next() ?? null, context);
    startMs = counts?.begin();
    counts?.received();
    const unaryHandler = handler as UnaryHandler<unknown, unknown>;
    encoded = definition.responseSerialize(await unaryHandler(request, new GatewayCaller(http)));
  } catch (error) {
    const status = toGrpcStatus(error, context.log);
    if (startMs !== undefined) counts?.ended(status.code, startMs);
    return errors.reply(status);
  }
  if (startMs !== undefined) counts?.ended(Status.OK, startMs);
  counts?.sent();
  const chunks = protobufToJson(messages.response, encoded);
  await sendChunked(http.response, { status: 200, contentType: 'application/json' }, chunks, context.clock);
  return;
}

async function serveStream(
  http: HttpRequest,
  method: GatewayMethod,
  { context, batcher, errors }: Gateway,
): Promise<Reply | undefined> {
  const { definition, handler, messages, counts } = method;
  const { response } = http;
  const requests: unknown[] = [];
  try {
    const reader = jsonReader(await http.body(), context);
    if (!definition.requestStream) requests.push(decode(method, reader.next() ?? null, context));
    else
      for (let json = reader.next(); json !== undefined; json = reader.next())
        requests.push(decode(method, json, context));
  } catch (error) {
    return errors.reply(toGrpcStatus(error, context.log));
  }
  // The 'close' event has already been emitted, so nothing would end the call.
  if (response.destroyed) return;
  const startMs = counts?.begin() ?? 0;
  counts?.received(requests.length);
  new JsonStream({
    caller: new GatewayCaller(http),
    open: handler as OpenStream<unknown, unknown>,
    requests,
    encode: (message) => {
      counts?.sent();
      return definition.responseSerialize(message);
    },
    format: (message) => protobufToJson(messages.response, message),
    response,
    batcher,
    errors,
    clock: context.clock,
    log: context.log,
    onEnd: (code) => counts?.ended(code, startMs),
  }).start();
  return;
}

function jsonReader(body: Buffer, { limits }: GatewayContext): JsonReader {
  return new JsonReader(body.toString(), MAX_VALUES + VALUES_PER_OP * limits.maxTxnOps);
}

function decode({ definition, messages }: GatewayMethod, json: Json, { limits }: GatewayContext): unknown {
  const encoded = jsonToProtobuf(messages.request, json);
  const max = maxReceiveBytes(limits);
  if (encoded.length <= max) return deserializeRequest(definition, encoded);
  throw tooLarge(encoded.length, max);
}
