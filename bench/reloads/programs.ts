import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { benchPeer, confd as confdPath } from '../../test/support/peers.ts';
import { type Confd, originalConfd } from '../confd.ts';
import { LoadClient } from '../grpc-load.ts';
import { PATHS, put, putAll, type Writes } from '../messages.ts';
import { programVersion, Server } from '../servers.ts';
import { Consul } from './consul.ts';
import { ProcessGroup } from './process-group.ts';
import type { Service, Syntax } from './services.ts';

/** A program that renders the file of a service from keys, and reloads the service. */
export interface Program<Running = RunningProgram> {
  /** Includes the version, except for confetd. */
  readonly name: string;
  /**
   * Starts the program with a store of its own, which contains these keys. It renders the main file of the service, or
   * else `files`, which only confetd and confd support here.
   */
  start(
    service: Service,
    keys: ReadonlyMap<string, string>,
    files?: readonly RenderedFile[],
  ): Promise<Running>;
}

/** A file in the directory of a service, with its Go template. */
export interface RenderedFile {
  readonly name: string;
  readonly template: string;
  readonly keys: readonly string[];
}

export interface RunningProgram {
  readonly put: (key: string, value: string) => Promise<void>;
  readonly output: string;
  readonly running: boolean;
  /** Stops the program and starts it again. Its store keeps the keys. */
  restart(): Promise<void>;
  stop(): Promise<unknown>;
  remove(): Promise<void>;
}

/** A program whose store has etcd's API. */
export interface RunningOnEtcd extends RunningProgram {
  readonly pid: number | undefined;
  /** Writes the keys in one transaction. */
  commit(writes: Writes): Promise<void>;
}

const GO_TEMPLATE: Syntax = {
  servers: (line) =>
    `{{range gets "/web/*"}}${line.replace('NAME', '{{base .Key}}').replace('ADDRESS', '{{.Value}}')}\n{{end}}`,
  more: '{{getv "/more" ""}}',
};

const CONSUL_TEMPLATE: Syntax = {
  servers: (line) =>
    `{{range ls "web"}}${line.replace('NAME', '{{.Key}}').replace('ADDRESS', '{{.Value}}')}\n{{end}}`,
  more: '{{keyOrDefault "more" ""}}',
};

/** The settings that confetd and confd have in common. */
async function writeConfdir(
  { directory, kind, port }: Service,
  settings: (file: string) => readonly string[],
  files: readonly RenderedFile[] = [
    { name: kind.file, template: kind.text(port, GO_TEMPLATE), keys: ['/web', '/more'] },
  ],
): Promise<void> {
  for (const name of ['conf.d', 'templates']) await mkdir(join(directory, name));
  for (const { name, template, keys } of files) {
    const resource = name.replaceAll('/', '-');
    await writeFile(join(directory, `templates/${resource}.tmpl`), template);
    const lines = [
      '[template]',
      `src = "${resource}.tmpl"`,
      `dest = "${directory}/${name}"`,
      `keys = ${JSON.stringify(keys)}`,
      ...settings(name),
    ];
    await writeFile(join(directory, `conf.d/${resource}.toml`), `${lines.join('\n')}\n`);
  }
}

/** Writes conf.d and the templates into the directory of the service. */
export async function configureConfetd(service: Service, files?: readonly RenderedFile[]): Promise<void> {
  const { directory, kind, path } = service;
  const name = kind.name.toLowerCase();
  const paths = `config = "${path}", pid_file = "${directory}/${name}.pid", unit = ""`;
  const more = name === 'nginx' ? `, log_file = "${directory}/error.log", options = "-p ${directory}"` : '';
  await writeConfdir(service, () => [`service = { name = "${name}", ${paths}${more} }`], files);
}

/**
 * Uses the commands of confd's quick start guide: a check of the new file, then a reload of the service. With `files`
 * confd runs only what is necessary, one check and the reload.
 */
export async function configureConfd(service: Service, files?: readonly RenderedFile[]): Promise<void> {
  const { directory, kind } = service;
  const inDirectory = (command: string): string => JSON.stringify(`cd ${directory} && ${command}`);
  const settings = (file: string): readonly string[] =>
    file === kind.file
      ? [
          `check_cmd = ${inDirectory(kind.check.replace('FILE', '{{.src}}'))}`,
          `reload_cmd = ${inDirectory(files === undefined ? kind.reload : kind.uncheckedReload)}`,
        ]
      : // Another file can't be checked alone, so the whole configuration is checked when it is in place.
        [
          `reload_cmd = ${inDirectory(`${kind.check.replace('FILE', kind.file)} && ${kind.uncheckedReload}`)}`,
        ];
  await writeConfdir(service, settings, files);
}

export async function fill(endpoint: string, keys: ReadonlyMap<string, string>): Promise<void> {
  const client = await LoadClient.connect(endpoint);
  // A request has to fit into one window of HTTP/2, even if all values are certificates.
  await client.loadAll(keys, 50).finally(() => client.close());
}

/** `launch` starts the renderer, unless that is the store itself. */
async function onEtcd(store: Server, launch?: () => ProcessGroup): Promise<RunningOnEtcd> {
  let renderer = launch?.() ?? store;
  let client = await LoadClient.connect(store.endpoint);
  return {
    get pid() {
      return renderer.pid;
    },
    put: async (key, value) => {
      await client.call(PATHS.put, put(key, value));
    },
    commit: async (writes) => {
      await client.call(PATHS.txn, putAll(writes));
    },
    get output() {
      return renderer.output;
    },
    get running() {
      return renderer.running;
    },
    async restart() {
      client.close();
      await renderer.stop();
      if (launch === undefined) await store.run();
      else renderer = launch();
      client = await LoadClient.connect(store.endpoint);
    },
    stop() {
      client.close();
      return renderer.stop();
    },
    async remove() {
      client.close();
      await renderer.stop();
      await store.remove();
    },
  };
}

const confetd: Program<RunningOnEtcd> = {
  name: 'confetd',
  async start(service, keys, files) {
    await configureConfetd(service, files);
    // Like confd, it begins to render when the store has all keys.
    let flag = '--no-render';
    const server = await Server.prepare('confetd', () => [flag]);
    await server.run();
    await fill(server.endpoint, keys);
    await server.stop();
    flag = `--confdir=${service.directory}`;
    await server.run();
    return onEtcd(server);
  },
};

const withEtcd = (confd: Confd): Program<RunningOnEtcd> => ({
  name: confd.name,
  async start(service, keys, files) {
    await configureConfd(service, files);
    const { directory } = service;
    const server = await Server.start('etcd');
    await fill(server.endpoint, keys);
    const [command, ...args] = confd.watch(server.endpoint, directory);
    return onEtcd(server, () => new ProcessGroup(command, args, directory));
  },
});

/** consul-template, which has no check command. */
const consulTemplate = (name: string, command: string): Program => ({
  name,
  async start(service, keys) {
    const { directory, kind, port, path } = service;
    const consul = await Consul.start();
    for (const [key, value] of keys) await consul.put(key, value);
    await writeFile(join(directory, 'service.ctmpl'), kind.text(port, CONSUL_TEMPLATE));
    await writeFile(
      join(directory, 'consul-template.hcl'),
      `consul {
  address = "${consul.endpoint}"
}
template {
  source = "${directory}/service.ctmpl"
  destination = "${path}"
  command = ${JSON.stringify(kind.reload)}
}
`,
    );
    const launch = () => new ProcessGroup(command, ['-config', 'consul-template.hcl'], directory);
    let renderer = launch();
    return {
      put: (key, value) => consul.put(key, value),
      get output() {
        return renderer.output;
      },
      get running() {
        return renderer.running;
      },
      async restart() {
        await renderer.stop();
        renderer = launch();
      },
      stop: () => renderer.stop(),
      async remove() {
        await renderer.stop();
        await consul.remove();
      },
    };
  },
});

/** The path of confd's last release. */
export function requireConfd(): string {
  const path = confdPath();
  if (path === undefined)
    throw new Error("confd 0.16.0 isn't in ~/.cache/confetd-peers/confd-0.16, and CONFD doesn't name it");
  return path;
}

/** confetd and a confd, by default the original's last release. */
export function confetdAndConfd(
  confd = originalConfd(requireConfd()),
): readonly [Program<RunningOnEtcd>, Program<RunningOnEtcd>] {
  return [confetd, withEtcd(confd)];
}

/**
 * The programs to compare, with confetd first. Throws if one isn't installed, rather than publish a table without it.
 */
export function programs(): readonly Program[] {
  const path = benchPeer('consul', 'consul-template');
  if (path === undefined)
    throw new Error("consul-template isn't installed: test/support/peers/consul.sh builds it");
  return [...confetdAndConfd(), consulTemplate(`consul-template ${programVersion(path)}`, path)];
}
