import type { PeerName } from '../../support/peers.ts';

/** How a test runs one real daemon, as Debian packages it. */
export interface RealService {
  /** Name of the recipe. */
  readonly recipe: string;
  /** The tests are skipped where this program isn't installed. */
  readonly program: PeerName;
  /** The name of the configuration file, if the service requires a specific one. */
  readonly fileName?: string;
  /** Time limit for its reload command; 3 s unless given. */
  readonly reloadTimeout?: string;
  /** Whether its PID file stays after a stop, so that only a retry starts it after a crash. */
  readonly keepsPidFile?: boolean;
  /** Bad changes that can't be made in this service's file. */
  readonly except?: readonly BadChange[];
  /** Bad changes that the service ignores, so that it loads the rest of the file. */
  readonly harmless?: readonly BadChange[];
  prepare(context: ServiceContext): Setup | Promise<Setup>;
}

export type BadChange = 'syntax error' | 'missing include' | 'port in use';

/** The files and port that a test allocates for a daemon. */
export interface ServiceContext {
  /** A new directory that every user may read. */
  readonly directory: string;
  /** The file in it that confetd writes. */
  readonly file: string;
  /** Path of the program. */
  readonly program: string;
  /** The port of the first configuration. */
  readonly port: number;
}

export interface Setup {
  /** The resource's `service` table, besides the name. */
  readonly settings: Readonly<Record<string, string>>;
  /** Command that runs the daemon in the foreground. */
  readonly start: readonly [program: string, ...args: string[]];
  /** Returns the contents of the configuration file. */
  config(parameters: ConfigParameters): string;
  /** Queries the daemon on this port for the serial number of its configuration. Rejects if it doesn't respond. */
  query(port: number): Promise<number>;
}

export interface ConfigParameters {
  /** A number from 1 to 250 that identifies the configuration in the daemon's responses. */
  readonly serial: number;
  readonly port: number;
  /** Path of another file to include. */
  readonly include?: string;
}
