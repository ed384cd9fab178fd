import { execFileSync } from 'node:child_process';
import { delimiter, dirname } from 'node:path';
import { haproxy as installedHaproxy, type ServiceKind } from '../services.ts';
import type { Upstreams } from '../upstreams.ts';
import { certificateFiles, certificateKeys, renewal, wrongKey } from './certificates.ts';
import {
  type BadChange,
  type Change,
  type LatencyRow,
  numbers,
  type Scenario,
  type ScenarioFile,
  siteName,
} from './scenario.ts';

const BRANCH = '3.2';

/** Its program is the one that {@link withHaproxyInPath} provides. */
export const haproxy: ServiceKind = { ...installedHaproxy, program: 'haproxy' };

/** Puts HAProxy first in PATH, so that the checks of confetd and confd run the same version as the service. */
export async function withHaproxyInPath(run: () => Promise<void>): Promise<void> {
  const program = execFileSync('test/support/peers/haproxy.sh', [BRANCH], { encoding: 'utf8' }).trim();
  const { PATH = '' } = process.env;
  process.env.PATH = `${dirname(program)}${delimiter}${PATH}`;
  try {
    await run();
  } finally {
    process.env.PATH = PATH;
  }
}

const LARGE = { backends: 500, serversEach: 10, certificates: 300, mapLines: 10_000 };
const SMALL = { backends: 100, serversEach: 2 };
/** The other servers have 1. So a server with this weight gets most requests, and a client soon sees its change. */
const HIGH_WEIGHT = 100;

const serverKey = (backend: number, name: string): string => `/servers/${siteName(backend)}/${name}`;
const mapKey = (line: number): string => `/hosts/${siteName(line)}`;

/** A request goes to the backend that has the name of its host. */
function mainFile(
  backends: number,
  moreOfServer = '',
  moreOfFrontend: (tlsPort: number) => string = () => '',
): ScenarioFile {
  const serverLine = (name: string, value: string): string => `    server ${name} ${value}${moreOfServer}\n`;
  return {
    name: haproxy.file,
    keys: ['/servers'],
    text: (syntax, ports) => `global
    maxconn 2000
    default-path config
defaults
    mode http
    balance roundrobin
    timeout connect 5s
    timeout client 30s
    timeout server 30s
frontend f
    bind 127.0.0.1:${ports.plain}
${moreOfFrontend(ports.tls)}
    use_backend %[req.hdr(host)]
${numbers(backends)
  .map(siteName)
  .map((site) => `backend ${site}\n${syntax.each(`/servers/${site}`, serverLine)}`)
  .join('')}`,
  };
}

const badServer: BadChange = {
  name: 'a server with an invalid weight',
  file: haproxy.file,
  key: serverKey(0, 'bad'),
  value: () => '127.0.0.1:1 weight 999',
};

const badMapLine: BadChange = {
  name: 'a value that is no number',
  file: 'hosts.map',
  key: mapKey(0),
  value: () => 'many',
};

/** Disables or removes the first server of a backend. */
function withoutFirstServer(backend: number, value: string | undefined): Change {
  return {
    writes: [[serverKey(backend, 's0'), value]],
    served: (client) => client.untilNoUpstream(siteName(backend), 1, 3 * LARGE.serversEach),
  };
}

function largeFiles(moreOfServer: string): readonly ScenarioFile[] {
  return [
    mainFile(
      LARGE.backends,
      ` maxconn 100${moreOfServer}`,
      (tlsPort) => `    bind 127.0.0.1:${tlsPort} ssl crt certs/
    http-request return status 200 content-type text/plain lf-string "value %[req.hdr(host),map_str_int(hosts.map)]" if { path /map }
    http-request return status 200 content-type text/plain lf-string "servers %[req.hdr(host),nbsrv]" if { path /servers }`,
    ),
    {
      name: 'hosts.map',
      keys: ['/hosts'],
      text: (syntax) => syntax.each('/hosts', (host, value) => `${host} ${value}\n`),
    },
    ...certificateFiles(LARGE.certificates),
  ];
}

function addServer(step: number, upstreams: Upstreams): Change {
  const [backend, upstream] = [3 * step, LARGE.serversEach + 1];
  return {
    writes: [[serverKey(backend, 'new'), `${upstreams.address(upstream)} weight ${HIGH_WEIGHT}`]],
    served: (client) => client.untilUpstream(siteName(backend), upstream),
  };
}

/** Each change of a server has a backend of its own, so none has to be undone. */
const large: Scenario = {
  kind: haproxy,
  host: siteName(0),
  files: largeFiles(''),
  async initialKeys(upstreams) {
    const servers = numbers(LARGE.backends).flatMap((backend) =>
      numbers(LARGE.serversEach).map((at) => {
        const value = `${upstreams.address(at + 1)} weight ${at === 0 ? HIGH_WEIGHT : 1}`;
        return [serverKey(backend, `s${at}`), value] as const;
      }),
    );
    const hosts = numbers(LARGE.mapLines).map((line) => [mapKey(line), '0'] as const);
    return new Map([...servers, ...hosts, ...(await certificateKeys(LARGE.certificates))]);
  },
  rows: [
    {
      name: 'HAProxy, 5,000 servers: one is added',
      bad: badServer,
      change: addServer,
    },
    {
      name: 'HAProxy, 5,000 servers: one is disabled',
      bad: badServer,
      change: (step, upstreams) =>
        withoutFirstServer(3 * step + 1, `${upstreams.address(1)} weight ${HIGH_WEIGHT} disabled`),
    },
    {
      name: 'HAProxy, 5,000 servers: one is removed',
      bad: badServer,
      change: (step) => withoutFirstServer(3 * step + 2, undefined),
    },
    {
      name: 'HAProxy, 5,000 servers: a line of a map of 10,000',
      bad: badMapLine,
      change(step) {
        const [line, value] = [LARGE.mapLines / 2, String(step + 1)];
        return {
          writes: [[mapKey(line), value]],
          served: (client) =>
            client.untilResponse(siteName(line), '/map', (response) => response.endsWith(`value ${value}`)),
        };
      },
    },
    {
      name: 'HAProxy, 5,000 servers: one of 300 certificates',
      bad: wrongKey(LARGE.certificates - 1),
      change: (step) => renewal(1, step),
    },
  ],
};

/** A server of the small configuration. The changes go through all backends, and then begin with their next servers. */
function smallServer(step: number, upstreams: Upstreams) {
  const { backends, serversEach } = SMALL;
  const backend = step % backends;
  const at = Math.floor(step / backends) % serversEach;
  // The initial servers have generation 0.
  const generation = Math.floor(step / (backends * serversEach)) + 1;
  const upstream = 1 + at + serversEach * (generation % 2);
  return {
    key: (ofGeneration: number) => serverKey(backend, `s${at}-${ofGeneration}`),
    generation,
    address: upstreams.address(upstream),
    served: ((client) => client.untilUpstream(siteName(backend), upstream)) satisfies Change['served'],
  };
}

/** Its backends have two servers each: among more, a client would need many requests to find the new one. */
function small(row: Omit<LatencyRow, 'bad'>): Scenario {
  return {
    kind: haproxy,
    host: siteName(0),
    files: [mainFile(SMALL.backends)],
    initialKeys: async (upstreams) =>
      new Map(
        numbers(SMALL.backends).flatMap((backend) =>
          numbers(SMALL.serversEach).map((at) => [serverKey(backend, `s${at}-0`), upstreams.address(at + 1)]),
        ),
      ),
    rows: [{ ...row, bad: badServer }],
  };
}

export const HAPROXY_SCENARIOS: readonly Scenario[] = [
  large,
  {
    ...large,
    files: largeFiles(' slowstart 30s on-marked-down shutdown-sessions'),
    rows: [
      {
        name: 'HAProxy, 5,000 servers with slowstart and on-marked-down: one is added',
        bad: badServer,
        // A server in slow start gets hardly any requests, so the client asks HAProxy how many servers are usable.
        change: (step, upstreams) => ({
          ...addServer(step, upstreams),
          served: (client) =>
            client.untilResponse(siteName(3 * step), '/servers', (response) =>
              response.endsWith(`servers ${LARGE.serversEach + 1}`),
            ),
        }),
      },
    ],
  },
  small({
    name: 'HAProxy, 200 servers: all are replaced, 15 a second',
    roundsFactor: 0.4,
    series: { changes: 200, everyMs: 1000 / 15 },
    change(step, upstreams) {
      const { key, generation, address, served } = smallServer(step, upstreams);
      return {
        writes: [
          [key(generation - 1), undefined],
          [key(generation), address],
        ],
        served,
      };
    },
  }),
  small({
    name: 'HAProxy, 200 servers: one moves every 400 ms',
    roundsFactor: 0.4,
    series: { changes: 16, everyMs: 400 },
    change(step, upstreams) {
      const { key, address, served } = smallServer(step, upstreams);
      return { writes: [[key(0), address]], served };
    },
  }),
];
