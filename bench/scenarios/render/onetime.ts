import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { makeDirectory, removeDirectory } from '../../cleanup.ts';
import { LoadClient } from '../../grpc-load.ts';
import type { Figure } from '../../report.ts';
import type { Bench } from '../../runner.ts';
import { Server } from '../../servers.ts';
import { withTimeout } from '../../timeout.ts';
import { destination, writeConfdir } from './confdir.ts';
import { installedConfd, renderers, runToExit } from './process.ts';

const SERVERS = 100;
const TIMEOUT_MS = 60_000;
const FILE = 'upstreams.conf';

/** One upstream per service and one line per server. Both languages produce the same lines; Handlebars reads the keys as data. */
export const TEMPLATES = {
  hbs: `{{#each services as |servers service|}}
upstream {{service}} {
{{#each servers}}
  server {{this}};
{{/each}}
}
{{/each}}
`,
  tmpl: `{{range $service := lsdir "/services"}}
upstream {{$service}} {
{{range gets (printf "/services/%s/*" $service)}}
  server {{.Value}};
{{end}}
}
{{end}}
`,
} as const;

function* pairs(upstreams: number): Generator<readonly [string, string]> {
  for (let upstream = 0; upstream < upstreams; upstream++) {
    const service = `web-${String(upstream).padStart(3, '0')}`;
    for (let server = 0; server < SERVERS; server++) {
      yield [`/services/${service}/${server}`, `10.${upstream >> 8}.${upstream & 255}.${server}:8080`];
    }
  }
}

/** Runs `confetd --onetime` and confd as complete processes, from start to exit. */
export async function onetime(bench: Bench): Promise<void> {
  // confd's time grows with the square of this number.
  const upstreams = bench.quick ? 100 : 500;
  const keys = `${(upstreams * SERVERS).toLocaleString('en')} keys`;
  const directory = await makeDirectory('onetime');
  const file = join(directory, 'keys.json');
  await writeFile(file, JSON.stringify(tree(upstreams)));
  const store = bench.kinds.includes('etcd') ? 'etcd' : 'confetd';
  const programs = renderers(installedConfd(bench));
  const measured = (language: keyof typeof TEMPLATES, from: string, source?: string, isMain?: true) => {
    const name = `one-shot of ${keys}, .${language}, from ${from}`;
    const figure: Figure = { name, unit: 's', better: 'lower', ...(isMain && { isMain }) };
    const run = async ({ endpoint }: Server, program: string): Promise<void> => {
      if (programs.get(program) !== undefined && language === 'hbs') return;
      const flags = source ?? `--backend=etcdv3 --node=http://${endpoint}`;
      const seconds = await render(language, flags.split(' '), programs.get(program)?.path, upstreams);
      bench.report.add(figure, program, seconds);
    };
    return { figure, run, maxRounds: bench.quick ? 1 : 3 };
  };
  const start = async (): Promise<Server> => {
    const server = await Server.start(store);
    const client = await LoadClient.connect(server.endpoint, 4);
    await withTimeout(TIMEOUT_MS, keys, client.loadAll(pairs(upstreams))).finally(() => client.close());
    return server;
  };
  try {
    await bench.paired([...programs.keys()], start, [
      measured('tmpl', store, undefined, true),
      measured('hbs', store),
      measured('tmpl', 'a file', `--backend=file --file=${file}`),
    ]);
  } finally {
    await removeDirectory(directory);
  }
}

/** The pairs in the format of the file backend. */
function tree(upstreams: number): Record<string, Record<string, Record<string, string>>> {
  const services: Record<string, Record<string, string>> = {};
  for (const [key, value] of pairs(upstreams)) {
    const [, , service, server] = key.split('/') as [string, string, string, string];
    services[service] = { ...services[service], [server]: value };
  }
  return { services };
}

/** Returns the duration in seconds, after checking that the file is complete. */
async function render(
  language: keyof typeof TEMPLATES,
  source: readonly string[],
  confdPath: string | undefined,
  upstreams: number,
): Promise<number> {
  const directory = await makeDirectory('onetime');
  try {
    await writeConfdir(directory, [
      { name: FILE, keys: ['/services'], template: TEMPLATES[language], engine: language },
    ]);
    const flags = ['--onetime', ...source, `--confdir=${directory}`];
    const own = [`--state-dir=${join(directory, 'state')}`, '--timeout=30s'];
    const seconds = await (confdPath === undefined
      ? runToExit(directory, [...flags, ...own])
      : runToExit(directory, flags, [confdPath]));
    const rendered = await readFile(destination(directory, FILE), 'utf8');
    const servers = rendered.match(/^ {2}server /gm)?.length ?? 0;
    if (servers !== upstreams * SERVERS) throw new Error(`the file has ${servers} servers`);
    return seconds;
  } finally {
    await removeDirectory(directory);
  }
}
