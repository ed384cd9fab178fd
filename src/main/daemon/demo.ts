import { basename, dirname, join, relative } from 'node:path';
import { isTlsUrl, parseUnixUrl } from '../../lib/index.js';

/** The port that confetctl connects to by default. */
const DEFAULT_CLIENT_PORT = '2379';

/** The text that --demo prints once the samples are rendered. Its command can be pasted into a shell unchanged. */
export function demoHint(
  clientUrl: string,
  { argv, cwd, env }: Pick<NodeJS.Process, 'argv' | 'env'> & { readonly cwd: string },
): string {
  return (
    '\nNow type in another terminal, in this directory:\n' +
    `  ${confetctlCommand(argv[1] ?? '', cwd, env)}${endpointFlags(clientUrl)} put --wait /services/web/a 127.0.0.1:8001\n`
  );
}

function endpointFlags(clientUrl: string): string {
  const isUnix = parseUnixUrl(clientUrl) !== undefined;
  if (isTlsUrl(clientUrl))
    return ` --endpoints ${isUnix ? clientUrl : new URL(clientUrl).origin} --insecure-skip-tls-verify`;
  if (isUnix) return ` --endpoints ${clientUrl}`;
  const { hostname, port } = new URL(clientUrl);
  return port === DEFAULT_CLIENT_PORT ? '' : ` --endpoints ${hostname}:${port || '80'}`;
}

/** How to run the confetctl that belongs to this confetd, which was started by npm, from a checkout, or as installed. */
function confetctlCommand(program: string, cwd: string, env: NodeJS.ProcessEnv): string {
  if (env.npm_command !== undefined) return 'npx confetctl';
  if (basename(program) !== 'confetd.cjs') return 'confetctl';
  return `node ${relative(cwd, join(dirname(program), 'confetctl.cjs'))}`;
}
