import { readFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';

/**
 * One step of `etcd-v2.jsonl`, which contains requests to etcd 3.4.23 and its responses. Indexes are relative to the
 * first response of the group, and `{+2}` in a request stands for an index.
 */
interface Step {
  /** Method, path, form or body, and headers. */
  readonly m?: string;
  readonly p?: string;
  readonly form?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly h?: Readonly<Record<string, string>>;
  /** Sends the request this many times. */
  readonly repeat?: number;
  /** The name of a request whose response is awaited by the step with `join`. */
  readonly bg?: string;
  readonly join?: string;
  /** Seconds. */
  readonly sleep?: number;
  readonly want?: Response;
}

export interface Response {
  readonly status: number;
  readonly head: Readonly<Record<string, string | number>>;
  readonly body: unknown;
}

export interface Group {
  readonly group: string;
  readonly steps: readonly Step[];
}

export interface Comparison {
  readonly request: string;
  readonly want: Response;
  readonly got: Response;
}

export function readRecording(): readonly Group[] {
  const lines = readFileSync(new URL('../../support/fixtures/etcd-v2.jsonl', import.meta.url), 'utf8')
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line));
}

/** Sends the requests of a group to an empty server. */
export async function replay(endpoint: string, { steps }: Group): Promise<readonly Comparison[]> {
  const compared: Comparison[] = [];
  const open = new Map<string, { readonly step: Step; readonly response: IncomingMessage }>();
  let base: number | undefined;
  for (const step of steps) {
    if (step.sleep !== undefined)
      await new Promise((resolve) => setTimeout(resolve, (step.sleep ?? 0) * 1_000));
    const sent = step.join === undefined ? step : (open.get(step.join)?.step ?? step);
    let response = step.join === undefined ? undefined : open.get(step.join)?.response;
    for (let left = sent === step && step.m !== undefined ? (step.repeat ?? 1) : 0; left > 0; left--) {
      response?.resume();
      response = await send(endpoint, step, base ?? 0);
    }
    if (response === undefined) continue;
    base ??= Number(response.headers['x-etcd-index'] ?? 0);
    if (step.bg !== undefined) {
      open.set(step.bg, { step, response });
      continue;
    }
    const got = normalizeResponse(
      response,
      await readBody(response),
      base,
      sent.p?.includes('sorted=true') === true,
    );
    if (step.want !== undefined) compared.push({ request: `${sent.m} ${sent.p}`, want: step.want, got });
  }
  return compared;
}

/** Resolves when the headers have arrived. */
function send(endpoint: string, { m, p = '/', form, body, h }: Step, base: number): Promise<IncomingMessage> {
  const resolveIndexes = (text: string) =>
    text.replace(/\{\+(-?\d+)\}/g, (_, index: string) => String(base + Number(index)));
  const fields = form && new URLSearchParams(form);
  for (const [name, value] of Object.entries(form ?? {})) fields?.set(name, resolveIndexes(value));
  const content = fields?.toString() ?? body;
  const type = fields === undefined ? {} : { 'Content-Type': 'application/x-www-form-urlencoded' };
  const [host = '', port = ''] = endpoint.split(':');
  return new Promise((resolve, reject) => {
    const options = {
      host,
      port,
      method: m,
      path: resolveIndexes(p),
      headers: {
        ...type,
        ...h,
        ...(content === undefined ? {} : { 'Content-Length': Buffer.byteLength(content) }),
      },
    };
    request(options, resolve).on('error', reject).end(content);
  });
}

async function readBody(response: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) text += chunk;
  return text;
}

const HEADERS = [
  'content-type',
  'x-etcd-index',
  'allow',
  'access-control-allow-origin',
  'access-control-allow-methods',
  'location',
];
const INDEXES = new Set(['modifiedIndex', 'createdIndex', 'index']);

/** A response with indexes relative to `base`, and without times. */
function normalizeResponse(
  { statusCode = 0, headers }: IncomingMessage,
  text: string,
  base: number,
  sorted: boolean,
): Response {
  const relative = (index: number) => (index === 0 ? 'zero' : index - base);
  const mask = (value: unknown, name = ''): unknown => {
    if (Array.isArray(value)) {
      const nodes = value.map((item) => mask(item) as { readonly key: string });
      return sorted ? nodes : nodes.sort((a, b) => (a.key < b.key ? -1 : 1));
    }
    if (typeof value === 'object' && value !== null)
      return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, mask(inner, key)]));
    if (INDEXES.has(name)) return relative(Number(value));
    if (name === 'expiration') return 'T';
    if ((name !== 'key' && name !== 'cause') || typeof value !== 'string') return value;
    return value
      .replace(/\/(\d{20})$/, (_, index: string) => `/in-order +${Number(index) - base}`)
      .replace(
        /(?<=\[)(\d+) != (\d+)(?=\])/,
        (_, a: string, b: string) => `${Number(a) - base} != ${Number(b) - base}`,
      );
  };
  const head: Record<string, string | number> = {};
  for (const name of HEADERS) {
    const value = headers[name];
    if (typeof value === 'string') head[name] = name === 'x-etcd-index' ? relative(Number(value)) : value;
  }
  return { status: statusCode, head, body: text.startsWith('{') ? mask(JSON.parse(text)) : text };
}
