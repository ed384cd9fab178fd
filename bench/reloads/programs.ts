import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { benchPeer } from '../../test/support/peers.js';
import { LoadClient } from '../grpc-load.js';
import { PATHS, put } from '../messages.js';
import { programVersion, Server } from '../servers.js';
import { Consul } from './consul.js';
import { ProcessGroup } from './process-group.js';
import type { Service, Syntax } from './services.js';

/** A program that renders the file of a service from keys, and reloads the service. */
export interface Program {
  /** Includes the version, except for confetd. */
  readonly name: string;
  /**
   * Starts the program with a store of its own, which contains these keys. It renders the main file of the service, or
   * else `dataFiles`, which only confetd and confd support here.
   */
  start(
    service: Service,
    keys: ReadonlyMap<string, string>,
    dataFiles?: readonly RenderedFile[],
  ): Promise<RunningProgram>;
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
  remove(): Promise<void>;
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
  settings: readonly string[],
  files: readonly RenderedFile[] = [
    { name: kind.file, template: kind.text(port, GO_TEMPLATE), keys: ['/web', '/more'] },
  ],
): Promise<void> {
  for (const name of ['conf.d', 'templates']) await mkdir(join(directory, name));
  for (const { name, template, keys } of files) {
    await writeFile(join(directory, `templates/${name}.tmpl`), template);
    const lines = [
      '[template]',
      `src = "${name}.tmpl"`,
      `dest = "${directory}/${name}"`,
      `keys = ${JSON.stringify(keys)}`,
    ];
    await writeFile(join(directory, `conf.d/${name}.toml`), `${[...lines, ...settings].join('\n')}\n`);
  }
}

async function fill(endpoint: string, keys: ReadonlyMap<string, string>): Promise<LoadClient> {
  const client = await LoadClient.connect(endpoint);
  await client.loadAll(keys);
  return client;
}

const confetd: Program = {
  name: 'confetd',
  async start(service, keys, dataFiles) {
    const { directory, kind, path } = service;
    const name = kind.name.toLowerCase();
    const files = `config = "${path}", pid_file = "${directory}/${name}.pid", unit = ""`;
    const more = name === 'nginx' ? `, log_file = "${directory}/error.log", options = "-p ${directory}"` : '';
    await writeConfdir(service, [`service = { name = "${name}", ${files}${more} }`], dataFiles);
    const server = await Server.start('confetd', [`--confdir=${directory}`]);
    const client = await fill(server.endpoint, keys);
    return {
      put: async (key, value) => void (await client.call(PATHS.put, put(key, value))),
      get output() {
        return server.output;
      },
      running: true,
      async remove() {
        client.close();
        await server.remove();
      },
    };
  },
};

/** A renderer whose store is another process. */
function withExternalStore(
  renderer: ProcessGroup,
  putKey: RunningProgram['put'],
  removeStore: () => Promise<void>,
): RunningProgram {
  return {
    put: putKey,
    get output() {
      return renderer.output;
    },
    get running() {
      return renderer.running;
    },
    async remove() {
      await renderer.stop();
      await removeStore();
    },
  };
}

/** confd, with the commands of its quick start guide: a check of the new file, then a reload of the service. */
const confd = (name: string, run: (node: string) => [string, string[]]): Program => ({
  name,
  async start(service, keys, dataFiles) {
    const { directory, kind } = service;
    const inDirectory = (command: string): string => JSON.stringify(`cd ${directory} && ${command}`);
    const check = `check_cmd = ${inDirectory(kind.check.replace('FILE', '{{.src}}'))}`;
    const reload = `reload_cmd = ${inDirectory(kind.reload)}`;
    // A data file can't be checked alone. The reload command checks the whole configuration.
    await writeConfdir(service, dataFiles === undefined ? [check, reload] : [reload], dataFiles);
    const server = await Server.start('etcd');
    const client = await fill(server.endpoint, keys);
    const [command, args] = run(`http://${server.endpoint}`);
    const renderer = new ProcessGroup(command, [...args, '--confdir', directory], directory);
    return withExternalStore(
      renderer,
      async (key, value) => void (await client.call(PATHS.put, put(key, value))),
      async () => {
        client.close();
        await server.remove();
      },
    );
  },
});

/** consul-template, which has no check command. */
const consulTemplate = (name: string, command: string, wait: string): Program => ({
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
  ${wait}
}
`,
    );
    const renderer = new ProcessGroup(command, ['-config', 'consul-template.hcl'], directory);
    return withExternalStore(
      renderer,
      (key, value) => consul.put(key, value),
      () => consul.remove(),
    );
  },
});

/** The directory in ~/.cache/confetd-peers, the program, and a hint on how to install it. */
const INSTALLED = {
  confd: ['confd-0.16', 'confd', 'its release 0.16.0 belongs there'],
  consulTemplate: ['consul', 'consul-template', 'test/support/peers/consul.sh builds it'],
} as const;

/** confetd and confd's last release. */
export function confetdAndConfd(): readonly Program[] {
  const { path, version } = installed(INSTALLED.confd);
  return [
    confetd,
    confd(`confd ${version}`, (node) => [path, ['-watch', '-backend', 'etcdv3', '-node', node]]),
  ];
}

/**
 * The programs to compare, with confetd first. Throws if confd or consul-template isn't installed, rather than publish
 * a table without them.
 */
export function programs(): readonly Program[] {
  const template = installed(INSTALLED.consulTemplate);
  return [
    ...confetdAndConfd(),
    ...confdFork(),
    consulTemplate(`consul-template ${template.version}`, template.path, ''),
  ];
}

/** The fork at github.com/abtreece/confd, if it is installed. */
function confdFork(): readonly Program[] {
  const path = benchPeer('confd-0.41', 'confd');
  if (path === undefined) {
    process.stderr.write('skipped: github.com/abtreece/confd isn’t in ~/.cache/confetd-peers/confd-0.41\n');
    return [];
  }
  return [
    confd(`confd ${programVersion(path)} (fork)`, (node) => [path, ['etcd', '--watch', '--node', node]]),
  ];
}

/** consul-template with debouncing, using the values of the example in its documentation. */
export function debouncedConsulTemplate(): Program {
  const { path, version } = installed(INSTALLED.consulTemplate);
  const wait = 'wait {\n    min = "2s"\n    max = "10s"\n  }';
  return consulTemplate(`consul-template ${version} with \`wait\``, path, wait);
}

function installed([directory, program, hint]: readonly [string, string, string]) {
  const path = benchPeer(directory, program);
  if (path === undefined) throw new Error(`${program} isn't in ~/.cache/confetd-peers/${directory}: ${hint}`);
  return { path, version: programVersion(path) };
}
