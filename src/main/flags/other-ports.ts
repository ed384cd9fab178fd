import { DAEMON_FLAGS, type DaemonFlags } from './flags.js';

/** Offset of the suggested ports: 2379 → 12379. */
const DISTANCE = 10_000;

const REPLACED = ['listen-client-urls', 'advertise-client-urls', 'listen-peer-urls'] as const;

/**
 * The command line to suggest if a port is in use: the same one with other ports. The advertised peer URLs stay,
 * because they identify the member and its data directory.
 */
export function commandWithOtherPorts(argv: readonly string[], flags: DaemonFlags): string {
  const kept: string[] = [];
  // The arguments after -- belong to the supervised command.
  const dashes = argv.includes('--') ? argv.indexOf('--') : argv.length;
  for (let at = 0; at < dashes; at++) {
    const word = argv[at] as string;
    const [, name, attached] = /^--?([^=]+)(=?)/s.exec(word) ?? [];
    if (!REPLACED.some((flag) => namesOf(flag).includes(name))) kept.push(word);
    else if (attached === '') at++;
  }
  const added = REPLACED.map((flag) => `--${flag}=${flags[flag].map(otherPort).join(',')}`);
  return ['confetd', ...kept, ...added, ...argv.slice(dashes)].join(' ');
}

function namesOf(flag: (typeof REPLACED)[number]): readonly (string | undefined)[] {
  return [flag, ...(DAEMON_FLAGS[flag].aliases ?? [])];
}

function otherPort(url: string): string {
  const other = new URL(url);
  const port = Number(other.port || 80) + DISTANCE;
  other.port = String(port > 65_535 ? port - 2 * DISTANCE : port);
  return other.href.replace(/\/$/, '');
}
