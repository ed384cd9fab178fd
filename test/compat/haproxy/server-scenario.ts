import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import { eventually } from '../../support/daemon.ts';
import type { Scenario } from './differential.ts';
import type { Files, Instance } from './instance.ts';
import type { Answer, Upstreams } from './upstreams.ts';

type Row = Readonly<Record<string, string>>;

/** The columns that describe a server's settings and state, as opposed to its counters and its ID. */
const STATE_COLUMNS = ['srv_addr', 'srv_port', 'srv_op_state', 'srv_uweight', 'srv_check_port'];
const STAT_COLUMNS = ['weight', 'act', 'bck', 'slim', 'qlimit', 'throttle', 'cookie', 'mode'];
const POOL_COLUMNS = ['purge_delay', 'idle_lim'];

/** The columns in which an update may differ from a reload. server-states.test.ts asserts what happens instead. */
const ACCEPTED_DIFFERENCES = [
  // A server that enters service ramps up. After a reload, it has its full weight at once.
  { keyword: 'slowstart', columns: ['weight', 'throttle', 'srv_op_state'] },
];

/** In srv_admin_state. It only records that the file once said `disabled`, and has no effect. */
const CONFIGURED_MAINTENANCE = 0x04;
/** In srv_check_state. */
const CHECK_CONFIGURED_AND_ENABLED = 0x06;

const MIN_REQUESTS = 12;
const MAX_REQUESTS = 600;

/** `conf.d`: as with Debian's unit, the backend is in a file of its own, and its defaults are in the main file. */
export type Layout = 'one file' | 'conf.d';

/** A configuration with these lines in its backend. `@0` to `@3` stand for the endpoints of the upstreams. */
export function configuration(
  lines: string,
  { endpoints, pem }: Upstreams,
  layout: Layout = 'one file',
): Files {
  const main = `global
  nbthread 1
  maxconn 100
defaults
  mode http
  timeout connect 30s
  timeout client 60s
  timeout server 60s
  default-server inter 1h
frontend front
  bind unix@front.sock
  default_backend web
`;
  const backend = `backend web
  http-send-name-header x-name
  use-server %[req.hdr(x-server)] if { req.hdr(x-server) -m found }
${lines.replace(/@(\d)/g, (_, index) => endpoints[Number(index)] ?? '').replace(/^/gm, '  ')}
`;
  return layout === 'conf.d'
    ? { 'haproxy.cfg': main, 'conf.d/web.cfg': backend, 'tls.pem': pem }
    : { 'haproxy.cfg': `${main}${backend}`, 'tls.pem': pem };
}

const backendOf = (files: Files): string => files['conf.d/web.cfg'] ?? files['haproxy.cfg'] ?? '';

/** Takes a backend through these versions of its lines, with requests in flight during each change. */
export function serverScenario(backends: readonly string[], upstreams: Upstreams, layout?: Layout): Scenario {
  const versions = backends.map((backend) => configuration(backend, upstreams, layout));
  /** Idle connections to a previous address fill a server's pool for some seconds, so that it keeps no new ones. */
  const hasMoved = (name: string, files: Files): boolean => {
    const past = backends.slice(0, versions.indexOf(files) + 1);
    return new Set(past.join('\n').match(new RegExp(`server ${name} \\S+`, 'g'))).size > 1;
  };
  return {
    versions,

    async before(haproxy, old, next) {
      const gate = upstreams.gate();
      let finished = 0;
      const responses: Promise<Answer>[] = [];
      const start = async (servers: readonly (string | undefined)[]): Promise<void> => {
        for (const server of servers)
          responses.push(request(haproxy, { server, gate: gate.id }).finally(() => finished++));
        await eventually(async () => {
          expect(gate.waiting.length + finished + (await queued(haproxy))).toBe(responses.length);
        });
      };
      const names = await runningNames(haproxy, old);
      await start([...names, ...names]);
      const arrived = gate.waiting.length;
      // With `maxconn 2`, this one waits in the backend's queue. With `balance random`, that is a matter of chance.
      await start([undefined]);
      return async () => {
        const isFull = /conn 2\b/.test(`${backendOf(old)}${backendOf(next)}`);
        const meanwhile = isFull ? [] : await requestEach(haproxy, await runningNames(haproxy, next));
        gate.release();
        const inFlight = routes(await Promise.all(responses));
        // Any server may take the last one.
        const last = inFlight.pop()?.startsWith('failed') ? 'failed' : 'answered';
        return { arrived, inFlight, last, meanwhile: routes(meanwhile) };
      };
    },

    async observe(haproxy, files) {
      const names = await runningNames(haproxy, files);
      const first = await requestEach(haproxy, names);
      const second = await requestEach(haproxy, names);
      const third = await requestEach(haproxy, names);
      return {
        servers: await describeServers(haproxy, files),
        routes: routes([...first, ...second, ...third]),
        // HAProxy closes idle connections from time to time, so one of two reuses may fail.
        reuses: names.filter(
          (name, index) => !hasMoved(name, files) && (second[index]?.isReused || third[index]?.isReused),
        ),
        persistence: await describePersistence(haproxy, files, names),
        balancing: await describeBalancing(haproxy, files),
      };
    },
  };
}

const routes = (answers: readonly Answer[]): string[] => answers.map(({ route }) => route);

export async function request(
  haproxy: Instance,
  {
    server,
    gate,
    cookie,
    path = '/',
  }: { server?: string | undefined; gate?: string; cookie?: string; path?: string },
): Promise<Answer> {
  const headers = {
    ...(server && { 'x-server': server }),
    ...(gate && { 'x-gate': gate }),
    ...(cookie && { cookie }),
  };
  try {
    const sent = get({ socketPath: haproxy.path('front.sock'), path, headers, agent: false });
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const body = await text(response);
    if (response.statusCode !== 200) return { route: `failed: ${response.statusCode}`, isReused: false };
    const answer = JSON.parse(body) as Answer;
    return { ...answer, route: [answer.route, ...(response.headers['set-cookie'] ?? [])].join(' ') };
  } catch (error) {
    return { route: `failed: ${String(error)}`, isReused: false };
  }
}

function requestEach(haproxy: Instance, names: readonly string[]): Promise<readonly Answer[]> {
  return Promise.all(names.map((server) => request(haproxy, { server })));
}

/** Where the cookie of each running server leads, twice, so that a balanced request shows. */
async function describePersistence(
  haproxy: Instance,
  files: Files,
  names: readonly string[],
): Promise<readonly string[]> {
  if (!backendOf(files).includes('cookie S ')) return [];
  const cookies = names.flatMap(
    (name) => new RegExp(`server ${name} .*cookie (\\w+)`).exec(backendOf(files))?.[1] ?? [],
  );
  const answers = cookies.flatMap((value) => [1, 2].map(() => request(haproxy, { cookie: `S=${value}` })));
  return routes(await Promise.all(answers));
}

/** Where each path goes if that is determined, and otherwise the set of servers that get requests. */
async function describeBalancing(haproxy: Instance, files: Files): Promise<readonly string[]> {
  const file = backendOf(files);
  const isDetermined = /balance (uri|first)/.test(file);
  const usable = (await stats(haproxy)).filter((row) => isRunning(row) && row.weight !== '0');
  const active = usable.filter((row) => row.act === '1').length;
  const expected = isDetermined ? 0 : active || (file.includes('allbackups') ? usable.length : 1);
  const seen: string[] = [];
  while (seen.length < MIN_REQUESTS || (new Set(seen).size < expected && seen.length < MAX_REQUESTS))
    seen.push((await request(haproxy, { path: `/${seen.length * 7919}` })).route);
  return isDetermined ? seen : [...new Set(seen)].sort();
}

/** Leaves out servers that were removed and are in maintenance: a reload keeps those in the old worker. */
async function describeServers(haproxy: Instance, files: Files): Promise<unknown> {
  const states = parseTable(await haproxy.command('show servers state web'), ' ');
  const pools = parseTable(await haproxy.command('show servers conn web'), ' ');
  const pick = (row: Row | undefined, columns: readonly string[]): Row =>
    Object.fromEntries(columns.map((column) => [column, row?.[column] ?? expect.fail(`no ${column}`)]));
  const rows = (await stats(haproxy)).filter(
    (row) => isInFile(row, files) || (row.svname !== 'BACKEND' && row.status !== 'MAINT'),
  );
  return Object.fromEntries(
    rows.map((row) => {
      const state = states.find(({ srv_name }) => srv_name === row.svname);
      const pool = pools.find((one) => one['bkname/svname'] === `web/${row.svname}`);
      const description = {
        ...pick(row, [...STAT_COLUMNS, 'check_rise', 'check_fall']),
        // The effective weight is only updated when maintenance ends. Until then, srv_uweight counts.
        ...(row.status === 'MAINT' && { weight: undefined }),
        ...pick(state, STATE_COLUMNS),
        ...pick(pool, POOL_COLUMNS),
        admin: Number(state?.srv_admin_state) & ~CONFIGURED_MAINTENANCE,
        check: Number(state?.srv_check_state) & CHECK_CONFIGURED_AND_ENABLED,
      };
      const accepted = ACCEPTED_DIFFERENCES.filter(({ keyword }) => backendOf(files).includes(keyword));
      const isCompared = (column: string) => !accepted.some(({ columns }) => columns.includes(column));
      return [row.svname, Object.fromEntries(Object.entries(description).filter(([one]) => isCompared(one)))];
    }),
  );
}

const isRunning = ({ svname, status = '' }: Row): boolean =>
  svname !== 'BACKEND' && /^(UP|no check|DRAIN)/.test(status);

const isInFile = ({ svname }: Row, files: Files): boolean => backendOf(files).includes(`server ${svname} `);

async function runningNames(haproxy: Instance, files: Files): Promise<readonly string[]> {
  const rows = (await stats(haproxy)).filter((row) => isRunning(row) && isInFile(row, files));
  return rows.map(({ svname = '' }) => svname).sort();
}

/** The number of requests that wait for a server. */
export async function queued(haproxy: Instance): Promise<number> {
  return (await stats(haproxy)).reduce((sum, row) => sum + Number(row.qcur), 0);
}

export async function stats(haproxy: Instance): Promise<readonly Row[]> {
  return parseTable(await haproxy.command('show stat'), ',').filter(({ pxname }) => pxname === 'web');
}

function parseTable(response: string, separator: string): readonly Row[] {
  const [header = '', ...lines] = response.slice(response.indexOf('# ') + 2).split('\n');
  const columns = header.split(separator);
  return lines
    .filter(Boolean)
    .map((line) => Object.fromEntries(line.split(separator).map((value, index) => [columns[index], value])));
}
