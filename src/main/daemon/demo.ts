import { basename, dirname, join, relative } from 'node:path';

/** The port that confetctl connects to by default. */
const DEFAULT_CLIENT_PORT = '2379';

/** The text that --demo prints once the samples are rendered. Its command can be pasted into a shell unchanged. */
export function demoHint(
  clientUrl: string,
  { argv, cwd, env }: Pick<NodeJS.Process, 'argv' | 'env'> & { readonly cwd: string },
): string {
  const { hostname, port, protocol, origin } = new URL(clientUrl);
  const httpEndpoint = port === DEFAULT_CLIENT_PORT ? '' : ` --endpoints ${hostname}:${port || '80'}`;
  const endpoint = protocol === 'https:' ? ` --endpoints ${origin} --insecure-skip-tls-verify` : httpEndpoint;
  return (
    '\nNow type in another terminal, in this directory:\n' +
    `  ${confetctlCommand(argv[1] ?? '', cwd, env)}${endpoint} put --wait /services/web/a 127.0.0.1:8001\n`
  );
}

/** How to run the confetctl that belongs to this confetd, which was started by npm, from a checkout, or as installed. */
function confetctlCommand(program: string, cwd: string, env: NodeJS.ProcessEnv): string {
  if (env.npm_command !== undefined) return 'npx confetctl';
  if (basename(program) !== 'confetd.cjs') return 'confetctl';
  return `node ${relative(cwd, join(dirname(program), 'confetctl.cjs'))}`;
}
