import {
  type CallKind,
  type Client,
  importClient,
  type Method,
  type UserCredentials,
} from '../../../client/index.ts';
import { commandsFor } from '../../command-set.ts';
import { EXIT, ExitError } from '../../exit-error.ts';
import type { Output, Printer } from '../../output/printer.ts';
import { ProgressLine } from '../../progress.ts';
import type { CliDeps } from './deps.ts';
import { type Globals, loadTlsOptions, withHostCertificate } from './globals.ts';
import { lineReader } from './lines.ts';

const CONNECT_ADVICE = 'start confetd, or give its address with --endpoints or ETCDCTL_ENDPOINTS';

/** One run of one command. */
export class Invocation {
  readonly args: readonly string[];
  /** Number of arguments that precede `--`; undefined if there is no `--`. */
  readonly argsBeforeDashes: number | undefined;
  readonly globals: Globals;
  readonly deps: CliDeps;
  /** Reads the next line of standard input. */
  readonly readLine: () => Promise<string>;
  /** Whether a flag or a variable names the endpoints. */
  readonly endpointsGiven: boolean;
  /** Why no endpoint could be chosen. Thrown when a client is needed, so that invalid arguments are reported first. */
  readonly #endpointError: Error | undefined;
  #client: Client | undefined;
  /** Every client that was created, so that `close` can close them. */
  readonly #clients: Pick<Client, 'close'>[] = [];
  #credentials: Promise<UserCredentials | undefined> | undefined;
  #retryUntilMs = 0;

  constructor(
    args: readonly string[],
    argsBeforeDashes: number | undefined,
    globals: Globals,
    deps: CliDeps,
    endpoints: { readonly given: boolean; readonly error?: Error } = { given: true },
  ) {
    this.endpointsGiven = endpoints.given;
    this.#endpointError = endpoints.error;
    this.args = args;
    this.argsBeforeDashes = argsBeforeDashes;
    this.globals = globals;
    this.deps = deps;
    this.readLine = lineReader(deps.stdin);
  }

  /** Returns the client for all endpoints, which is created on first use. */
  async client(requestTimeoutMs?: number): Promise<Client> {
    this.#client ??= await this.createClient(this.globals.endpoints, requestTimeoutMs);
    return this.#client;
  }

  /** For the next `timeoutMs`, a request that an endpoint doesn't answer is repeated at the others, if that is safe. */
  retryFor(timeoutMs: number): void {
    this.#retryUntilMs = this.deps.clock.monotonicMs() + timeoutMs;
  }

  /** Whether the command has tried to reach a server. */
  get hasClients(): boolean {
    return this.#clients.length > 0;
  }

  /** Makes one call with {@link client}. */
  async call<Request, Response>(method: Method<Request, Response>, request: Request, kind: CallKind) {
    return await (await this.client()).call(method, request, kind);
  }

  /**
   * Creates an additional client for these endpoints. It waits --dial-timeout for its first connection, and
   * --command-timeout for each request. `requestTimeoutMs` limits both together, for a caller that retries by itself.
   */
  async createClient(endpoints: readonly string[], requestTimeoutMs?: number): Promise<Client> {
    if (this.#endpointError !== undefined) throw this.#endpointError;
    // The environment may name certificates for the store that this account can't read.
    const tls = endpoints.every((endpoint) => endpoint.startsWith('unix://'))
      ? undefined
      : await loadTlsOptions(await withHostCertificate(this.globals, endpoints, this.deps), this.deps);
    // A command may have several clients, but prompts for the password only once.
    if (this.globals.user !== '') {
      this.#credentials ??= import('./password.ts').then(({ resolveCredentials }) =>
        resolveCredentials(this.globals, this),
      );
    }
    const credentials = await this.#credentials;
    const { clock, random } = this.deps;
    if (endpoints.every((text) => text.trim() === '')) {
      throw new ExitError(EXIT.badConnection, 'no endpoint given: use --endpoints host:port');
    }
    // Imported on demand, because loading the protocol takes 20 ms, which `version` and `--help` don't need.
    const { Client } = await importClient();
    const { 'dial-timeout': dialTimeoutMs, 'command-timeout': commandTimeoutMs } = this.globals;
    const client = new Client({
      endpoints,
      clock,
      random,
      dialTimeoutMs,
      ...(requestTimeoutMs === undefined
        ? {
            startTimeoutMs: dialTimeoutMs,
            requestTimeoutMs: commandTimeoutMs,
            retryUntilMs: () => this.#retryUntilMs,
          }
        : { requestTimeoutMs }),
      ...(tls === undefined ? {} : { tls }),
      maxSendBytes: this.globals['max-request-bytes'] || undefined,
      maxReceiveBytes: this.globals['max-recv-bytes'] || undefined,
      ...(credentials === undefined ? {} : { credentials }),
      // Other endpoints are those that the cluster has named, or single ones of which a command reports the health.
      ...(endpoints === this.globals.endpoints ? { connectAdvice: CONNECT_ADVICE } : {}),
    });
    this.#clients.push(client);
    return client;
  }

  /**
   * Returns an invocation for a background task, which passes all of its output to `write` and has no status line. It
   * shares the client of this one, and closes only those that it creates.
   */
  redirected(write: (text: string) => void): Invocation {
    const print = async (output: Output) => write(output.toString());
    const deps = { ...this.deps, stdout: print, stderr: print, isTerminal: false, status: NULL_STREAM };
    const task = new Invocation(this.args, this.argsBeforeDashes, this.globals, deps, {
      given: this.endpointsGiven,
    });
    task.#client = this.#client;
    task.#credentials = this.#credentials;
    return task;
  }

  /** The same command with other connection settings. Its clients are closed with those of this one. */
  at(settings: Partial<Globals>): Invocation {
    const globals = { ...this.globals, ...settings };
    const other = new Invocation(this.args, this.argsBeforeDashes, globals, this.deps, {
      given: this.endpointsGiven,
    });
    other.#credentials = this.#credentials;
    other.#retryUntilMs = this.#retryUntilMs;
    this.#clients.push(other);
    return other;
  }

  /** Loads the printer for `--write-out`. */
  async printer(valueOnly = false): Promise<Printer> {
    const { 'write-out': format, hex } = this.globals;
    switch (format) {
      case 'simple':
        return (await import('../../output/simple.ts')).simplePrinter({ hex, valueOnly });
      case 'fields':
        return (await import('../../output/fields.ts')).fieldsPrinter(hex);
      case 'json':
        return (await import('../../output/json.ts')).jsonPrinter(hex);
      case 'table':
        return (await import('../../output/table.ts')).tablePrinter;
      default:
        throw new ExitError(EXIT.badFeature, 'unsupported output format');
    }
  }

  /** Creates the status line of a command that waits. Callers must call `done` before they print. */
  progress(): ProgressLine {
    const { clock, env, status } = this.deps;
    return new ProgressLine({ stream: status ?? NULL_STREAM, clock, env });
  }

  print(output: Output): Promise<void> {
    return this.deps.stdout(output);
  }

  /** Closes all clients, when the command ends. */
  close(): void {
    for (const client of this.#clients) client.close();
  }
}

const NULL_STREAM = { write: () => undefined };

export const command = commandsFor<Invocation>();

export function badArguments(message: string): ExitError {
  return new ExitError(EXIT.badArguments, message);
}
