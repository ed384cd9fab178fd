import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { peer } from '../../../test/support/peers.js';
import { type Command, selected } from '../../distributions.js';
import { Server } from '../../servers.js';
import { until } from '../../timeout.js';
import { ProcessGroup, untilIdle } from '../process-group.js';
import { requireConfd } from '../programs.js';
import type { Service } from '../services.js';
import type { Tool } from './list.js';
import { type Feedback, runCommand } from './outcome.js';

const EXTENSIONS = { confetd: 'hbs', confd: 'tmpl' };
const CONFD_ERROR = /\b(?:ERROR|FATAL)\b/;
const CONFD_SUCCESS = /Target config .* (?:in sync|has been updated)/;

export interface Resource {
  readonly name: string;
  readonly template: string;
  readonly dest: string;
  /** Further lines of TOML. */
  readonly settings: string;
}

/** Writes a resource and its template, and returns their paths. */
export function writeResource(tool: Tool, confdir: string, { name, template, dest, settings }: Resource) {
  const src = `${name}.${EXTENSIONS[tool]}`;
  const paths = {
    template: join(confdir, 'templates', src),
    resource: join(confdir, 'conf.d', `${name}.toml`),
  };
  for (const path of Object.values(paths)) mkdirSync(dirname(path), { recursive: true });
  writeFileSync(paths.template, template);
  writeFileSync(paths.resource, `[template]\nsrc = "${src}"\ndest = "${dest}"\n${settings}\n`);
  return paths;
}

/** confetd, or confd with etcd. The methods return when the tool has dealt with the change. */
export interface RunningTool {
  readonly endpoint: string;
  changeKeys(args: string): Promise<Feedback>;
  /** Applies the templates and resources in the service's directory. */
  loadFiles(): Promise<Feedback>;
  remove(): Promise<void>;
}

type Variables = Readonly<Record<string, string>>;

/** Runs the client of a store, with arguments that a shell expands. */
function runClient(
  client: Command,
  { endpoint }: Server,
  args: string,
  variables: Variables,
): Promise<Feedback> {
  return runCommand(['sh', '-c', `exec "$@" ${args}`, 'sh', ...client, `--endpoints=${endpoint}`], variables);
}

async function startConfetd({ directory }: Service, variables: Variables): Promise<RunningTool> {
  for (const name of ['conf.d', 'templates']) mkdirSync(join(directory, name));
  const daemon = await Server.start('confetd', [`--confdir=${directory}`]);
  return {
    endpoint: daemon.endpoint,
    changeKeys: (args) => runClient(selected.confetctl, daemon, `${args} --wait`, variables),
    loadFiles: () => runClient(selected.confetctl, daemon, 'wait --local', variables),
    remove: () => daemon.remove(),
  };
}

async function startConfd(service: Service, variables: Variables): Promise<RunningTool> {
  const { directory } = service;
  // With the usual timeout, etcd would wait for up to a second before it elects itself.
  const etcd = await Server.start('etcd', ['--heartbeat-interval=20', '--election-timeout=100']);
  // Only the debug log says that a file needs no change.
  const flags = [
    '-watch',
    '-backend=etcdv3',
    `-node=http://${etcd.endpoint}`,
    '-confdir=.',
    '-log-level=debug',
  ];
  let confd: ProcessGroup | undefined;

  /** confd has no command that waits, so its log takes the place of that command's output. */
  async function readLog(offset: number): Promise<Feedback> {
    const log = (): string => confd?.output.slice(offset) ?? '';
    await until('a result in confd’s log', () => CONFD_SUCCESS.test(log()) || CONFD_ERROR.test(log()));
    await untilIdle([confd?.pid, service.process.pid]);
    const output = log().replace(/^.* DEBUG .*\n/gm, '');
    return { failed: CONFD_ERROR.test(output), output };
  }

  return {
    endpoint: etcd.endpoint,
    async changeKeys(args) {
      const offset = confd?.output.length ?? 0;
      const feedback = await runClient([peer('etcdctl') ?? 'etcdctl'], etcd, args, variables);
      return feedback.failed ? feedback : readLog(offset);
    },
    async loadFiles() {
      await confd?.stop();
      confd = new ProcessGroup(requireConfd(), flags, directory);
      return readLog(0);
    },
    async remove() {
      await confd?.stop();
      await etcd.remove();
    },
  };
}

export const startTool = { confetd: startConfetd, confd: startConfd };
