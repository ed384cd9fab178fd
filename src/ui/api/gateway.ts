import { codeOfStatus, type ErrorCode, USER_HEADER } from '../../lib/index.ts';

/** A request that was rejected or got no response. */
export class RpcError extends Error {
  readonly code: ErrorCode;

  constructor(code: ErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): boolean {
  return error instanceof RpcError && codes.includes(error.code);
}

export function isUnanswered(error: unknown): boolean {
  return hasCode(error, 'cancelled', 'deadline_exceeded', 'unavailable');
}

const TIMEOUT_MS = 10_000;
/** The time of the host that serves this page, minus the browser's. */
let clockOffsetMs = 0;
let userHeaders: Readonly<Record<string, string>> | undefined;
let anonymousHeaders: Readonly<Record<string, string>> = {};

/** Returns the current Unix time in milliseconds by the serving host's clock. */
export function serverTime(): number {
  return Date.now() + clockOffsetMs;
}

/** Sets the headers that are sent while nobody is signed in. */
export function setAnonymousHeaders(headers: typeof anonymousHeaders): void {
  anonymousHeaders = headers;
}

/** Sets who is signed in; undefined for nobody. */
export function setUser(login: { readonly user: string; readonly token: string } | undefined): void {
  userHeaders = login && { authorization: login.token, [USER_HEADER]: encodeURIComponent(login.user) };
}

/**
 * Sends a request to the JSON gateway.
 *
 * @throws {RpcError} For every failure; with the code `unavailable` if there is no response.
 */
export async function post(
  path: string,
  body: string,
  signal: AbortSignal,
  headers: Readonly<Record<string, string>> = {},
): Promise<Response> {
  let response: Response;
  try {
    response = await fetch(`/v3${path}`, {
      method: 'POST',
      headers: { ...(userHeaders ?? anonymousHeaders), ...headers },
      body,
      signal,
    });
  } catch {
    throw new RpcError('unavailable', 'the host is not responding');
  }
  const date = Date.parse(response.headers.get('date') ?? '');
  // The Date header has a resolution of one second, so smaller differences are ignored.
  if (Math.abs(date - serverTime()) > 2_000) clockOffsetMs = date - Date.now();
  if (response.ok) return response;
  const error = (await response.json().catch(() => ({}))) as { code?: number; message?: string };
  // A member that reports an older version of etcd responds to an unknown path with plain text.
  const fallback = response.status === 404 ? 'not_found' : 'unavailable';
  const code = error.code === undefined ? fallback : codeOfStatus(error.code);
  throw new RpcError(code, error.message ?? `HTTP status ${response.status}`);
}

/**
 * The JSON form of a protobuf message in the gateway: bytes, enums and integers are typed as strings, field names are
 * in snake case, and fields with default values are omitted.
 */
export type GatewayJson<Message> = Message extends string | boolean | undefined
  ? Message
  : Message extends number | bigint | Uint8Array
    ? string
    : Message extends readonly (infer Item)[]
      ? readonly GatewayJson<Item>[]
      : { readonly [Name in keyof Message as FieldName<Name & string>]?: GatewayJson<Message[Name]> };

/** In etcd's .proto files, a few names aren't in snake case. */
type FieldName<Name extends string> = Name extends
  | 'ID'
  | 'permType'
  | 'isLearner'
  | `${string}URLs`
  | `${string}TTL`
  ? Name
  : SnakeCase<Name>;

type SnakeCase<Name extends string> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? First : `_${Lowercase<First>}`}${SnakeCase<Rest>}`
  : Name;

/**
 * Calls a unary method.
 *
 * @throws {RpcError} For every failure.
 */
export async function call<Response>(
  path: string,
  request: object = {},
  timeoutMs = TIMEOUT_MS,
  headers: Readonly<Record<string, string>> = {},
): Promise<GatewayJson<Response>> {
  const response = await post(path, JSON.stringify(request), AbortSignal.timeout(timeoutMs), headers);
  try {
    return (await response.json()) as GatewayJson<Response>;
  } catch {
    throw new RpcError('unavailable', 'the response is incomplete');
  }
}

/** Converts an integer of the gateway's JSON, which is a string, or omitted if it is 0. */
export const toNumber = (text: string | undefined): number => Number(text ?? 0);

/** Converts a value of an enum in the gateway's JSON, which is its name. An omitted or unknown one is `UNSPECIFIED`. */
export function toEnum<Value extends number>(
  values: { readonly UNSPECIFIED: Value },
  name: string | undefined,
): Value {
  return Object.entries(values).find(([other]) => other === name)?.[1] ?? values.UNSPECIFIED;
}
