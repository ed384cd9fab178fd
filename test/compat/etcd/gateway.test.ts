import { readFileSync } from 'node:fs';
import { afterEach, expect, test } from 'vitest';
import { type Server, startServer } from './servers.ts';

/** One step of `etcd-gateway.jsonl`: a request to etcd 3.4.23 and its response. */
interface Step {
  readonly m: string;
  readonly p: string;
  readonly body?: string;
  readonly h?: Record<string, string>;
  /** Set for a streaming response. The test reads as many lines as etcd sent. */
  readonly stream?: number;
  /** The name of a request whose response is read by the step with `join`. */
  readonly bg?: string;
  readonly join?: string;
  readonly want?: Recorded;
}

interface Recorded {
  readonly status: number;
  readonly head: Readonly<Record<string, string>>;
  readonly body: unknown;
}

const HEADERS = [
  'content-type',
  'allow',
  'access-control-allow-origin',
  'access-control-allow-methods',
  'location',
];
/** Values that differ between two servers. */
const SERVER_SPECIFIC =
  /"(cluster_id|member_id|raft_term|dbSize|dbSizeInUse|raftIndex|raftTerm|raftAppliedIndex|ID|leader|lease|hash)":("?)[1-9]\d*\2/g;
/** Fields that were added after etcd 3.4. An alarm response has also had a header since 3.6. */
const NEWER_FIELDS = ['dbSizeQuota', 'downgradeInfo', 'storageVersion'];

const groups: readonly { readonly group: string; readonly steps: readonly Step[] }[] = readFileSync(
  new URL('../../support/fixtures/etcd-gateway.jsonl', import.meta.url),
  'utf8',
)
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line));

let server: (Server & { stop(): Promise<void> }) | undefined;
afterEach(() => server?.stop());

test('the recording is complete', () => {
  expect(groups.flatMap(({ steps }) => steps.filter(({ want }) => want !== undefined))).toHaveLength(57);
});

for (const { group, steps } of groups) {
  test(`responds like etcd 3.4: ${group}`, async () => {
    server = await startServer('confetd', '--reported-version=3.4.23', '--cors=*');
    const open = new Map<string, Response>();
    for (const { m, p, body = null, h = {}, stream, bg, join, want } of steps) {
      const response =
        open.get(join ?? '') ??
        (await fetch(`http://${server.endpoint}${p}`, { method: m, headers: h, body }));
      if (bg !== undefined) open.set(bg, response);
      if (want === undefined) continue;
      const lines = Array.isArray(want.body) ? want.body.length : 1;
      const text =
        stream === undefined && join === undefined ? await response.text() : await readLines(response, lines);
      const head = Object.fromEntries(
        HEADERS.flatMap((name) => (response.headers.has(name) ? [[name, response.headers.get(name)]] : [])),
      );
      expect({ status: response.status, head, body: parseBody(text, p) }, `${m} ${p} ${body}`).toEqual(want);
    }
  });
}

/** Reads the first lines of a streaming response. */
async function readLines(response: Response, lines: number): Promise<string> {
  let text = '';
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    if (text.split('\n').length > lines) break;
  }
  return text;
}

function parseBody(text: string, path = ''): unknown {
  if (!text.startsWith('{')) return text;
  const masked = text
    .replace(SERVER_SPECIFIC, (_, name: string) => `"${name}":"N"`)
    .replace(/http:\/\/[\w.]+:\d+/g, 'http://127.0.0.1:PORT');
  const values = masked
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  for (const name of NEWER_FIELDS) delete values[0][name];
  if (path === '/v3/maintenance/alarm') delete values[0].header;
  return values.length === 1 ? values[0] : values;
}
