import { basename, dirname, join, relative } from 'node:path';
import { isTlsUrl, parseUnixUrl } from '../../lib/index.ts';
import type { Random } from '../../lib/io/index.ts';

/** The port that confetctl connects to by default. */
const DEFAULT_CLIENT_PORT = '2379';

/**
 * Creates a token of 128 bits for this run, and the link to the web page that contains it. It is in the fragment, which
 * browsers send to no server. Returns undefined for a Unix socket, which a browser can't open.
 */
export function createPageLink(
  clientUrl: string,
  random: Pick<Random, 'uint32'>,
): { readonly token: string; readonly url: string } | undefined {
  if (parseUnixUrl(clientUrl) !== undefined) return undefined;
  const token = Array.from({ length: 4 }, () => random.uint32().toString(16).padStart(8, '0')).join('');
  return { token, url: `${new URL(clientUrl).origin}/ui#token=${token}` };
}

export function pageHint(link: string): string {
  return `The web page, with the right to change keys:\n  ${link}\n`;
}

/** The text that --demo prints once the samples are rendered. Its command can be pasted into a shell unchanged. */
export function demoHint(
  clientUrl: string,
  {
    argv,
    cwd,
    env,
    uid,
  }: Pick<NodeJS.Process, 'argv' | 'env'> & { readonly cwd: string; readonly uid?: number | undefined },
): string {
  // The other terminal belongs to the account that has run sudo, which the daemon doesn't admit.
  const sudo = uid === 0 && (env.SUDO_UID ?? '0') !== '0' ? 'sudo ' : '';
  return (
    '\nNow type in another terminal, in this directory:\n' +
    `  ${sudo}${confetctlCommand(argv[1] ?? '', cwd, env)}${endpointFlags(clientUrl)} put --wait /services/web/a 127.0.0.1:8001\n`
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
