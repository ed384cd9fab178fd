// What confetd manages on the host: four sites and a certificate of nginx, HAProxy's configuration with a map and a CA
// file, and a hook. Each of these targets reads the keys below /NAME/, and shows their values to whoever asks the service.
import { type Issued, issue } from '../../support/certificates.ts';
import { claimPort } from '../../support/daemon.ts';
import { HAPROXY } from '../services/proxies.ts';
import { get, HEALTH_PATH, SAYS, type Servers, subjectAt } from './http.ts';
import { readIfPresent, type Service } from './services.ts';

/** A target's keys, without /NAME/. Each has `text`, which may have any value or be missing. */
export type Keys = ReadonlyMap<string, string>;

export interface Target {
  readonly name: string;
  /** How confetctl names the target: a file's path, or the hook's name. */
  readonly dest: string;
  /** Undefined for the hook. */
  readonly service?: Service;
  /** Its files in conf.d/ and templates/. */
  readonly sources: Readonly<Record<string, string>>;
  readonly firstKeys: Readonly<Record<string, string>>;
  /** The addresses that can be in its list `servers/`. */
  readonly servers?: readonly string[];
  /** The port that its probe asks. */
  readonly probedPort?: number;
  readonly isCaFile?: true;
  /** A value that passes all checks of the file, but does harm, and what the file then contains. */
  readonly pitfall?: { readonly key: string; readonly value: string; readonly text: string };
  /** What {@link served} returns once the target has taken the keys. */
  wanted(keys: Keys): string;
  served(keys: Keys): Promise<string>;
}

/** A value of the key `limit` that both services reject. */
export const BAD_LIMIT = 'huge';
/** The hook fails while a file of this name exists. */
export const HOOK_FAILS = 'hook-fails';
/** A file that each site includes. */
export const SNIPPET = 'snippet.conf';

/** The name that nginx serves over TLS. */
export const TLS_NAME = 'secure.test';

const NOTHING = '(nothing)';
const NO_TEXT = 'none';
const SERVERS_PER_LIST = 3;

export const serversIn = (keys: Keys): string[] =>
  [...keys].flatMap(([key, address]) => (key.startsWith('servers/') ? [address] : [])).sort();

/** What the host has of TLS: an application whose health HAProxy checks, and a site in nginx.conf. */
export async function createTls() {
  const authority = await issue('Own CA', { ca: true });
  const site = await issue(TLS_NAME, { hosts: [TLS_NAME] });
  return {
    authority,
    otherAuthority: await issue('Other CA', { ca: true }),
    application: await issue('application', { by: authority, hosts: ['127.0.0.1'] }),
    applicationPort: await claimPort(),
    site,
    otherSite: await issue('other.test', { hosts: ['other.test'], privateKey: site.privateKey }),
    sitePort: await claimPort(),
  };
}

type Tls = Awaited<ReturnType<typeof createTls>>;

export async function createTargets(
  directory: string,
  nginx: Service,
  haproxy: Service,
  backends: Servers,
  tls: Tls,
) {
  const backend = async (): Promise<string> => {
    const port = await claimPort();
    await backends.open(port);
    return `127.0.0.1:${port}`;
  };
  const list = async (): Promise<string[]> => {
    const addresses = [];
    while (addresses.length < SERVERS_PER_LIST) addresses.push(await backend());
    return addresses;
  };
  const files = new Files(directory, nginx, haproxy);
  return {
    shop: files.probedSite('shop', await claimPort(), await backend()),
    blog: files.site('blog', await claimPort()),
    wiki: files.site('wiki', await claimPort()),
    pool: files.balancingSite('pool', await claimPort(), await list()),
    lb: files.loadBalancer('lb', await claimPort(), await list(), tls.applicationPort),
    routes: files.map('routes'),
    ca: { ...files.certificate('ca', haproxy, tls.authority, tls.otherAuthority), isCaFile: true as const },
    cert: files.certificate('cert', nginx, tls.site, tls.otherSite, tls.sitePort),
    hook: files.hook('hook'),
  };
}

class Files {
  readonly #directory: string;
  readonly #nginx: Service;
  readonly #haproxy: Service;

  constructor(directory: string, nginx: Service, haproxy: Service) {
    this.#directory = directory;
    this.#nginx = nginx;
    this.#haproxy = haproxy;
  }

  site(name: string, port: number, { location = 'return 200;', upstream = '', settings = '' } = {}): Target {
    const template = `${upstream}
server {
  listen 127.0.0.1:${value(name, 'port')};
  client_max_body_size ${value(name, 'limit')};
  include ${this.#directory}/${SNIPPET};
  location = /keys { add_header ${SAYS} "${textOf(name)} ${value(name, 'limit')}"; return 200; }
  location / { ${location} }
}
`;
    return {
      ...this.#file(name, `sites-available/${name}`, this.#nginx, template, settings),
      ...TEXT_AND_LIMIT,
      firstKeys: { port: `${port}`, limit: '1m' },
    };
  }

  /** A site with a probe, which passes its requests to the key `backend`. */
  probedSite(name: string, port: number, backend: string): Target {
    const address = value(name, 'backend');
    const site = this.site(name, port, {
      location: `proxy_pass http://${address}; proxy_hide_header ${SAYS}; add_header ${SAYS} ${address} always;`,
      settings: `probe = { http = "http://127.0.0.1:${port}/", host = "${name}.test", timeout = "3s" }`,
    });
    return {
      ...site,
      firstKeys: { ...site.firstKeys, backend },
      probedPort: port,
      wanted: (keys) => `${site.wanted(keys)} ${keys.get('backend')}`,
      served: async (keys) => `${await site.served(keys)} ${await ask(port, '/')}`,
    };
  }

  /** A site whose list has no `{{else}}`, so that nginx rejects an empty one. */
  balancingSite(name: string, port: number, servers: readonly string[]): Target {
    const site = this.site(name, port, {
      upstream: `upstream ${name} {\n${eachServer(name, '  server {{value}};')}}`,
      location: `proxy_pass http://${name};`,
    });
    return withServers(site, servers);
  }

  loadBalancer(name: string, port: number, servers: readonly string[], applicationPort: number): Target {
    const template = `global\n    nbthread 1\n${HAPROXY.config(`frontend fixed
    bind 127.0.0.1:${this.#haproxy.port}
    http-request return status 200 hdr ${SAYS} %pid if { path /worker }
    http-request return status 200 hdr ${SAYS} %[nbsrv(application)] if { path /up }
    http-request return status 200 hdr ${SAYS} %[str(text),map(${this.#directory}/routes.map)]
frontend web
    bind 127.0.0.1:${value(name, 'port')}
    timeout client ${value(name, 'limit')}
    http-request return status 200 hdr ${SAYS} "${textOf(name)} ${value(name, 'limit')}" if { path /keys }
    use_backend application if { path /application }
    default_backend web
backend application
    option httpchk GET ${value(name, 'health')}
    timeout check 10s
    default-server inter 2s fastinter 100ms downinter 100ms rise 2 fall 1
    server only 127.0.0.1:${applicationPort} check ssl verify required ca-file ${this.#directory}/ca.pem
backend web
    balance roundrobin
${eachServer(name, '    server {{base key}} {{value}}')}`)}`;
    const file = this.#file(name, HAPROXY.file, this.#haproxy, template);
    const firstKeys = { port: `${port}`, limit: '1m', health: HEALTH_PATH };
    const pitfall = { key: 'health', value: '/helth', text: 'GET /helth' };
    return withServers({ ...file, ...TEXT_AND_LIMIT, firstKeys, pitfall }, servers);
  }

  /** A file with the certificate that the key `subject` names. Only with a port can its service be asked for that. */
  certificate(name: string, service: Service, right: Issued, wrong: Issued, port?: number): Target {
    const choice = `{{#if (eq (getv "/${name}/subject") "${right.name}")}}\n${right.crt}{{else}}\n${wrong.crt}{{/if}}`;
    const file = this.#file(name, `${name}.pem`, service, `# ${textOf(name)}\n${choice}\n`);
    return {
      ...file,
      firstKeys: { subject: right.name },
      pitfall: { key: 'subject', value: wrong.name, text: wrong.crt },
      wanted: (keys) => `# ${keys.get('text') ?? NO_TEXT} ${keys.get('subject')}`,
      async served() {
        const text = readIfPresent(file.dest);
        const written = [right, wrong].find(({ crt }) => text.includes(crt))?.name;
        return `${text.split('\n')[0]} ${(port === undefined ? written : await subjectAt(port)) ?? NOTHING}`;
      },
    };
  }

  map(name: string): Target {
    return {
      ...this.#file(
        name,
        `${name}.map`,
        this.#haproxy,
        `text ${textOf(name)}\nversion ${value(name, 'version')}\n`,
      ),
      // With a key that stays, deleting `text` doesn't delete the file's last key.
      firstKeys: { version: '1' },
      wanted: (keys) => keys.get('text') ?? NO_TEXT,
      served: () => ask(this.#haproxy.port, '/'),
    };
  }

  hook(name: string): Target {
    const log = `${this.#directory}/${name}.log`;
    const command = `test ! -e ${this.#directory}/${HOOK_FAILS} && echo "\${CONFETD_VALUE:-${NO_TEXT}}" >> ${log}`;
    return {
      name,
      dest: `${name}#1`,
      sources: {
        [`conf.d/${name}.toml`]: `[[hook]]\nkeys = ["/${name}"]\nmin_entries = 0\ncommand = '${command}'\n`,
      },
      firstKeys: {},
      wanted: (keys) => keys.get('text') ?? NO_TEXT,
      served: async () => readIfPresent(log).split('\n').at(-2) ?? NO_TEXT,
    };
  }

  #file(name: string, path: string, service: Service, template: string, settings = '') {
    const dest = `${this.#directory}/${path}`;
    const resource = `[template]\nsrc = "${name}.hbs"\ndest = "${dest}"\n${service.setting}\n${settings}\n`;
    return {
      name,
      dest,
      service,
      sources: { [`templates/${name}.hbs`]: template, [`conf.d/${name}.toml`]: resource },
    };
  }
}

const TEXT_AND_LIMIT = {
  wanted: (keys: Keys) => `${keys.get('text') ?? NO_TEXT} ${keys.get('limit')}`,
  served: (keys: Keys) => ask(Number(keys.get('port')), '/keys'),
};

/** Adds a list of servers. Several rounds of requests show which of them are in use. */
function withServers(target: Target, servers: readonly string[]): Target {
  return {
    ...target,
    servers,
    firstKeys: { ...target.firstKeys, 'servers/s0': servers[0] ?? '' },
    wanted: (keys) => `${target.wanted(keys)} ${serversIn(keys).join() || NOTHING}`,
    async served(keys) {
      const inUse = new Set<string>();
      for (let sent = 0; sent < 3 * servers.length; sent++)
        inUse.add(await ask(Number(keys.get('port')), '/'));
      return `${await target.served(keys)} ${[...inUse].sort().join()}`;
    },
  };
}

const ask = async (port: number, path: string): Promise<string> => (await get(port, path))?.says ?? NOTHING;

const value = (name: string, key: string): string => `{{getv "/${name}/${key}"}}`;
const textOf = (name: string): string => `{{getv "/${name}/text" "${NO_TEXT}"}}`;
const eachServer = (name: string, line: string): string =>
  `{{#each (validGets "/${name}/servers/*" "ip:port")}}\n${line}\n{{/each}}\n`;
