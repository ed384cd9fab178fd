import { nginx } from '../services.ts';
import { certificateFiles, certificateKeys, renewal, wrongKey } from './certificates.ts';
import {
  type LatencyRow,
  numbers,
  type Scenario,
  type ScenarioFile,
  siteName,
  UPSTREAMS,
} from './scenario.ts';

const upstreamKey = (site: number): string => `/upstreams/${siteName(site)}`;

const MAIN_FILE: ScenarioFile = {
  name: nginx.file,
  keys: [],
  text: () => `worker_processes 1;
pid nginx.pid;
error_log error.log;
events { worker_connections 2000; }
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  server_names_hash_max_size 4096;
  include sites.conf;
}
`,
};

const SITES_FILE: ScenarioFile = {
  name: 'sites.conf',
  keys: ['/upstreams'],
  text: (syntax, ports) =>
    syntax.each(
      '/upstreams',
      (site, server) => `upstream ${site} {
  server ${server};
}
server {
  listen 127.0.0.1:${ports.plain};
  listen 127.0.0.1:${ports.tls} ssl;
  server_name ${site};
  ssl_certificate certs/${site}.pem;
  ssl_certificate_key certs/${site}.pem;
  location / { proxy_pass http://${site}; }
}
`,
    ),
};

function withSites(sites: number, rows: readonly LatencyRow[]): Scenario {
  return {
    kind: nginx,
    host: siteName(0),
    files: [MAIN_FILE, SITES_FILE, ...certificateFiles(sites)],
    initialKeys: async (upstreams) =>
      new Map([
        ...numbers(sites).map((site) => [upstreamKey(site), upstreams.address(1)] as const),
        ...(await certificateKeys(sites)),
      ]),
    rows,
  };
}

const ONE_UPSTREAM: Pick<LatencyRow, 'showsOldAnswers' | 'bad' | 'change'> = {
  showsOldAnswers: true,
  bad: {
    name: 'a server with an invalid weight',
    file: SITES_FILE.name,
    key: upstreamKey(0),
    value: () => '127.0.0.1:1 weight=none',
  },
  change(step, upstreams) {
    const upstream = 1 + ((step + 1) % UPSTREAMS);
    return {
      writes: [[upstreamKey(0), upstreams.address(upstream)]],
      served: (client) => client.untilUpstream(siteName(0), upstream),
    };
  },
};

export const NGINX_SCENARIOS: readonly Scenario[] = [
  withSites(300, [
    { name: 'nginx, 300 sites: one upstream', ...ONE_UPSTREAM },
    {
      name: 'nginx, 300 sites: ten certificates, and one with confd',
      showsOldAnswers: true,
      bad: wrongKey(299),
      change: (step, _, program) => renewal(program === 'confd' ? 1 : 10, step),
    },
  ]),
  withSites(1, [{ name: 'nginx, one site: one upstream', roundsFactor: 3, ...ONE_UPSTREAM }]),
];
