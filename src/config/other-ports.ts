import { parseUnixUrl } from '../lib/index.ts';
import { DAEMON_FLAGS, type DaemonFlags } from './flags.ts';

/** Offset of the suggested ports: 2379 → 12379. */
const PORT_OFFSET = 10_000;

const URL_FLAGS = ['listen-client-urls', 'advertise-client-urls', 'listen-peer-urls'] as const;

/**
 * The command line to suggest if a port is in use: the same one with other ports. The advertised peer URLs stay,
 * because they identify the member and its data directory.
 */
export function commandWithOtherPorts(argv: readonly string[], flags: DaemonFlags): string {
  const kept: string[] = [];
  // The arguments after -- belong to the supervised command.
  const dashesIndex = argv.includes('--') ? argv.indexOf('--') : argv.length;
  for (let index = 0; index < dashesIndex; index++) {
    const arg = argv[index] as string;
    const [, name, equalsSign] = /^--?([^=]+)(=?)/s.exec(arg) ?? [];
    if (!URL_FLAGS.some((flag) => namesAndAliases(flag).includes(name))) kept.push(arg);
    else if (equalsSign === '') index++;
  }
  const added = URL_FLAGS.map((flag) => `--${flag}=${flags[flag].map(otherPort).join(',')}`);
  return ['confetd', ...kept, ...added, ...argv.slice(dashesIndex)].join(' ');
}

function namesAndAliases(flag: (typeof URL_FLAGS)[number]): readonly (string | undefined)[] {
  return [flag, ...(DAEMON_FLAGS[flag].aliases ?? [])];
}

function otherPort(url: string): string {
  if (parseUnixUrl(url) !== undefined) return url;
  const other = new URL(url);
  const port = Number(other.port || 80) + PORT_OFFSET;
  other.port = String(port > 65_535 ? port - 2 * PORT_OFFSET : port);
  return other.href.replace(/\/$/, '');
}
