import { basename, dirname, join, relative } from 'node:path';
import { abbreviateList, formatElapsed, Progress, type StatusStream } from '../../cli/index.js';
import type { Clock } from '../../lib/io/index.js';
import type { SourceSpec } from '../../render/backends/index.js';
import { placesOf } from '../wiring/source-spec.js';

/** The part of a member that tells whether a start is waiting for a leader. */
export interface Led {
  /** 0 if no leader is known. */
  readonly leader: bigint;
}

/** The status line on a terminal during a slow start. Afterwards the log reports what happens. */
export class DaemonProgress extends Progress {
  #member: Led | undefined;
  #isRendered = false;
  #source: string | undefined;

  /** `person`: standard output and standard error are a terminal. */
  constructor(clock: Clock, person: boolean, stream: StatusStream = process.stderr, env = process.env) {
    super({ stream, clock, env, wanted: person });
  }

  /** The data directory is being opened; other members may have to be queried. */
  starting(): void {
    this.show((elapsedMs) => `starting the member for ${formatElapsed(elapsedMs)}`);
  }

  /** The member has registered with a discovery service and waits for others. */
  readonly discovering = (registered: number, size: number): void => {
    this.show(
      (elapsedMs) =>
        `${registered} of ${size} members have registered; waiting for the others for ${formatElapsed(elapsedMs)}`,
    );
  };

  /** Clients are served. `source` is undefined if nothing is rendered. */
  serving(member: Led | undefined, source: SourceSpec | undefined): void {
    this.#member = member;
    this.#isRendered = source === undefined;
    if (source !== undefined && source.type !== 'embedded') this.#source = abbreviateList(placesOf(source));
    this.show((elapsedMs) => this.#describe(elapsedMs));
  }

  /** Every file has been rendered or has failed once. */
  rendered(): void {
    this.#isRendered = true;
    this.#endIfDone();
  }

  #describe(elapsedMs: number): string | undefined {
    if (this.#endIfDone()) return undefined;
    if (this.#member?.leader === 0n) return `waiting for a leader for ${formatElapsed(elapsedMs)}`;
    if (this.#source === undefined) return `rendering for the first time for ${formatElapsed(elapsedMs)}`;
    return `waiting for the keys from ${this.#source} for ${formatElapsed(elapsedMs)}`;
  }

  #endIfDone(): boolean {
    if (!this.#isRendered || this.#member?.leader === 0n) return false;
    this.done();
    return true;
  }
}

/** The port that confetctl connects to by default. */
const DEFAULT_PORT = '2379';

/** Printed by --demo once the samples are rendered: a command that works as it is when pasted. */
export function demoHint(
  clientUrl: string,
  { argv, cwd, env }: Pick<NodeJS.Process, 'argv' | 'env'> & { readonly cwd: string },
): string {
  const { hostname, port, protocol, origin } = new URL(clientUrl);
  const plain = port === DEFAULT_PORT ? '' : ` --endpoints ${hostname}:${port || '80'}`;
  const endpoint = protocol === 'https:' ? ` --endpoints ${origin} --insecure-skip-tls-verify` : plain;
  return (
    '\nNow type in another terminal, in this directory:\n' +
    `  ${confetctl(argv[1] ?? '', cwd, env)}${endpoint} put --wait /services/web/a 127.0.0.1:8001\n`
  );
}

/** The confetctl that belongs to the running confetd: started from a checkout or as an installed command. */
function confetctl(program: string, cwd: string, env: NodeJS.ProcessEnv): string {
  if (env.npm_command !== undefined) return 'npx confetctl';
  if (basename(program) !== 'confetd.cjs') return 'confetctl';
  return `node ${relative(cwd, join(dirname(program), 'confetctl.cjs'))}`;
}
