import { join } from 'node:path';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import { type Command, selected } from '../distributions.ts';
import { requireConfd } from '../reloads/programs.ts';
import { type Outcome, runCommand } from './outcome.ts';
import type { VariableSlip } from './slips.ts';
import { type Tool, writeResource } from './tools.ts';

const ENVIRONMENT = {
  APP_DB_URL: 'postgres://db/shop',
  APP_PORT: '9000',
  APP_WORKERS: '16',
  APP_TLS: 'true',
  APP_PEERS: 'a.internal,b.internal',
};

const TEMPLATES = {
  confetd: `database = {{validGetv "/app/db/url" "url"}}
port = {{validGetv "/app/port" "port" "8080"}}
workers = {{validGetv "/app/workers" "1..64" "4"}}
tls = {{#if (parseBool (getv "/app/tls" "false"))}}on{{else}}off{{/if}}
peers = {{join (valid (split (getv "/app/peers") ",") "[host]") " "}}
`,
  confd: `database = {{getv "/app/db/url"}}
port = {{getv "/app/port" "8080"}}
workers = {{getv "/app/workers" "4"}}
tls = {{if parseBool (getv "/app/tls" "false")}}on{{else}}off{{end}}
peers = {{join (split (getv "/app/peers") ",") " "}}
`,
};

const INTENDED = [
  'database = postgres://db/shop',
  'port = 9000',
  'workers = 16',
  'tls = on',
  'peers = a.internal b.internal',
];

/** Like most programs, this one refuses an empty setting and a malformed number. Otherwise it prints its settings. */
const PROGRAM = `! grep -E '= $|^(port|workers) = .*[^0-9]' "$0" >&2 && cat "$0"`;

/** Renders a program's file from the environment and starts the program, as a container's entrypoint does. */
export async function tryVariableSlip(tool: Tool, variables: VariableSlip['variables']): Promise<Outcome> {
  const directory = await makeDirectory('entrypoint');
  try {
    const dest = join(directory, 'app.conf');
    const settings = { confetd: '', confd: 'keys = ["/app"]' };
    writeResource(tool, directory, { name: 'app', template: TEMPLATES, dest, settings });
    const entrypoint: Command =
      tool === 'confetd'
        ? [...selected.confetd, 'env', '--onetime', '--confdir', directory, '--']
        : ['sh', '-c', `"$0" -onetime -backend env -confdir '${directory}' && exec "$@"`, requireConfd()];
    const result = await runCommand([...entrypoint, 'sh', '-c', PROGRAM, dest], {
      ...ENVIRONMENT,
      ...variables,
    });
    if (result.failed) return { harm: "doesn't start", feedback: [result] };
    const isRight = INTENDED.every((line) => result.stdout.split('\n').includes(line));
    return { harm: isRight ? undefined : 'runs with a wrong setting', feedback: [result] };
  } finally {
    await removeDirectory(directory);
  }
}
