import { execFileSync, spawnSync } from 'node:child_process';
import { accessSync, constants, existsSync, readdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';

/** Programs that tests compare confetd with, and how to install each one. */
const INSTALL = {
  etcd: 'npm run peers, or apt-get install etcd-server',
  etcdctl: 'npm run peers, or apt-get install etcd-client',
  etcdutl: 'npm run peers',
  certbot: 'apt-get install certbot',
  pebble: 'apt-get install pebble',
  chromium: 'apt-get install chromium',
  nginx: 'apt-get install nginx-light',
  haproxy: 'apt-get install haproxy',
  'redis-server': 'apt-get install redis-server',
  patroni: 'apt-get install patroni',
  postgres: 'apt-get install postgresql',
  apache2: 'apt-get install apache2',
  caddy: 'apt-get install caddy',
  dnsmasq: 'apt-get install dnsmasq',
  knotd: 'apt-get install knot',
  lighttpd: 'apt-get install lighttpd',
  named: 'apt-get install bind9',
  nsd: 'apt-get install nsd',
  'php-fpm8.2': 'apt-get install php-fpm libfcgi-bin',
  prometheus: 'apt-get install prometheus',
  promtool: 'apt-get install prometheus',
  sshd: 'apt-get install openssh-server',
  unbound: 'apt-get install unbound',
  bird: 'apt-get install bird2',
  keepalived: 'apt-get install keepalived',
  mosquitto: 'apt-get install mosquitto',
  pgbouncer: 'apt-get install pgbouncer',
  rsync: 'apt-get install rsync',
  rsyslogd: 'apt-get install rsyslog',
  squid: 'apt-get install squid',
  stunnel: 'apt-get install stunnel4',
  supervisord: 'apt-get install supervisor',
  varnishd: 'apt-get install varnish',
  debootstrap: 'apt-get install debootstrap',
  'systemd-nspawn': 'apt-get install systemd-container',
  dh: 'apt-get install debhelper',
  shellcheck: 'apt-get install shellcheck',
  jq: 'apt-get install jq',
  java: 'apt-get install default-jdk-headless',
  dig: 'apt-get install bind9-dnsutils',
  'systemd-analyze': 'apt-get install systemd',
} as const;

export type PeerName = keyof typeof INSTALL;

/** Where nginx and haproxy are installed; a user's PATH may lack these directories. */
const SYSTEM_DIRECTORIES = ['/usr/local/sbin', '/usr/sbin', '/sbin'];

/** Debian has a directory for each version of PostgreSQL, and only the clients are in PATH. */
const POSTGRESQL_VERSIONS = '/usr/lib/postgresql';

const reported = new Set<PeerName>();

/**
 * Where `npm run peers` puts etcd, etcdctl and etcdutl; preferred to the installed ones, which are often years old.
 * Relative to the repository's root, where npm runs both vitest and the benchmark.
 */
function builtDirectory(module = 'go.mod'): string {
  const [, version = 'none'] =
    /etcd\/server\/v3 v(\S+)/.exec(readFileSync(`test/support/peers/${module}`, 'utf8')) ?? [];
  return join(peersDirectory(), version);
}

export function peersDirectory(): string {
  return join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'confetd-peers');
}

function find(name: PeerName): string | undefined {
  return findIn([builtDirectory()], name) ?? installed(name);
}

/** Finds a system-wide installation, ignoring the builds of `npm run peers` even if CI has added them to PATH. */
function installed(name: PeerName | 'confd' | 'consul' | 'vault'): string | undefined {
  const postgresql = existsSync(POSTGRESQL_VERSIONS) ? readdirSync(POSTGRESQL_VERSIONS) : [];
  const directories = [
    ...(process.env.PATH ?? '').split(delimiter).filter((directory) => directory !== builtDirectory()),
    ...SYSTEM_DIRECTORIES,
    ...postgresql.map((version) => join(POSTGRESQL_VERSIONS, version, 'bin')),
  ];
  return findIn(directories, name);
}

function findIn(directories: readonly string[], name: string): string | undefined {
  for (const directory of directories) {
    if (directory === '') continue;
    const path = join(directory, name);
    try {
      accessSync(path, constants.X_OK);
      return path;
    } catch {
      // Not in this directory.
    }
  }
  return undefined;
}

/**
 * The path of a real peer; undefined, with a printed reason, where it isn't installed. With TEST_REQUIRE_PEERS=1 a
 * missing peer throws, which fails the test file. For `describe.skipIf(peer('etcd') === undefined)`.
 */
export function peer(name: PeerName): string | undefined {
  const path = find(name);
  if (path !== undefined) return path;
  const reason = `${name} is not installed (${INSTALL[name]})`;
  if (process.env.TEST_REQUIRE_PEERS === '1') throw new Error(`TEST_REQUIRE_PEERS=1, but ${reason}`);
  if (!reported.has(name)) {
    reported.add(name);
    process.stderr.write(`skipped: ${reason}\n`);
  }
  return undefined;
}

/**
 * The path of an installed etcdctl that still speaks API 2, which etcd removed in 3.6; undefined, with a printed reason,
 * where there is none.
 */
export function etcdctlWithApi2(): string | undefined {
  const path = installed('etcdctl');
  if (path !== undefined) {
    const { stdout } = spawnSync(path, ['--version'], { encoding: 'utf8', env: { ETCDCTL_API: '2' } });
    if (stdout.includes('API version: 2')) return path;
  }
  return missing('there is no etcdctl older than 3.6 (apt-get install etcd-client)');
}

/** The path of an installed etcd that still has the v2 API; undefined, with a printed reason, where there is none. */
export function etcdWithV2(): string | undefined {
  const path = installed('etcd');
  const version = path && execFileSync(path, ['--version'], { encoding: 'utf8' });
  if (version !== undefined && /Version: 3\.[2-5]\./.test(version)) return path;
  return missing('there is no etcd older than 3.6 (apt-get install etcd-server)');
}

/** A program of etcd 3.7, from `npm run peers`; undefined, with a printed reason, without it. */
export function newestEtcd(name: 'etcd' | 'etcdctl' | 'etcdutl'): string | undefined {
  return (
    findIn([builtDirectory('etcd-3.7/go.mod')], name) ??
    missing(`${name} 3.7 is not installed (npm run peers)`)
  );
}

/** Consul or Vault, from test/support/peers/hashicorp.sh or installed; undefined, with a printed reason, where there is none. */
export function hashicorp(name: 'consul' | 'vault'): string | undefined {
  const path = findIn([join(peersDirectory(), 'hashicorp')], name) ?? installed(name);
  return path ?? missing(`${name} is not installed (test/support/peers/hashicorp.sh)`);
}

/** The nginx of test/support/peers/nginx.sh, which is newer than Debian's; undefined, with a printed reason, without it. */
export function newestNginx(): string | undefined {
  const [, version = 'none'] =
    /^version=(\S+)/m.exec(readFileSync('test/support/peers/nginx.sh', 'utf8')) ?? [];
  const path = findIn([join(peersDirectory(), `nginx-${version}`, 'sbin')], 'nginx');
  return path ?? missing(`nginx ${version} is not installed (test/support/peers/nginx.sh)`);
}

/** The lines that load these modules into Debian's nginx; undefined, with a printed reason, if one is missing. */
export function nginxModules(...names: readonly string[]): string | undefined {
  const paths = names.map((name) => `/usr/lib/nginx/modules/${name}_module.so`);
  return paths.every((path) => existsSync(path))
    ? paths.map((path) => `load_module ${path};\n`).join('')
    : missing(
        'modules of nginx are not installed (apt-get install libnginx-mod-http-js libnginx-mod-http-lua)',
      );
}

type ClientName = 'etcd3gw' | 'grpcurl' | 'jetcd' | 'kube-apiserver' | 'kubectl';

/** The directory of a program of test/support/peers/clients.sh; undefined, with a printed reason, without it. */
export function installedClient(name: ClientName): string | undefined {
  const versions = readFileSync('test/support/peers/clients.txt', 'utf8');
  const [, version = 'none'] = new RegExp(`^${name} (\\S+)`, 'm').exec(versions) ?? [];
  const directory = join(peersDirectory(), `${name}-${version}`);
  return existsSync(directory)
    ? directory
    : missing(`${name} ${version} is not installed (test/support/peers/clients.sh)`);
}

/** confd's release 0.16.0, named by CONFD or installed; undefined, with a printed reason, where there is none. */
export function confd(): string | undefined {
  const path =
    process.env.CONFD ?? findIn([join(peersDirectory(), 'confd-0.16')], 'confd') ?? installed('confd');
  if (path === undefined)
    process.stderr.write('skipped: confd 0.16.0 is not installed (github.com/kelseyhightower/confd)\n');
  return path;
}

/** The Python that Debian's packages belong to, if it has this module; undefined, with a printed reason, if not. */
export function pythonWith(module: 'dotenv' | 'etcd' | 'etcd3' | 'xml' | 'yaml'): string | undefined {
  const python = '/usr/bin/python3';
  if (spawnSync(python, ['-c', `import ${module}`]).status === 0) return python;
  return missing(`python-${module} is not installed (apt-get install python3-${module})`);
}

/** The Go compiler, for building etcd clients; undefined, with a printed reason, if it isn't installed. */
export function goCompiler(): string | undefined {
  return spawnSync('go', ['version']).status === 0 ? 'go' : missing('go is not installed');
}

/** Prints why tests are skipped; with TEST_REQUIRE_PEERS=1 it throws instead. */
export function missing(reason: string): undefined {
  if (process.env.TEST_REQUIRE_PEERS === '1') throw new Error(`TEST_REQUIRE_PEERS=1, but ${reason}`);
  process.stderr.write(`skipped: ${reason}\n`);
}

/** The path of a program that only the benchmark uses, in its own directory beside those of `npm run peers`. */
export function benchPeer(directory: string, program: string): string | undefined {
  return findIn([join(peersDirectory(), directory)], program);
}

/** The path at which `npm run peers` builds the benchmark's load program. */
export function loadProgram(): string {
  return join(builtDirectory(), 'etcd-load');
}

/** Returns whether all the programs are installed, and reports each missing one as {@link peer} does. */
export function peers(...names: readonly PeerName[]): boolean {
  return names.map((name) => peer(name)).every((path) => path !== undefined);
}

/** The version of the reference etcd, such as `3.6.17`; undefined if etcd isn't installed. */
export function etcdVersion(): string | undefined {
  const path = find('etcd');
  if (path === undefined) return undefined;
  return /etcd Version: (\S+)/.exec(execFileSync(path, ['--version'], { encoding: 'utf8' }))?.[1];
}
