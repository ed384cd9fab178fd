import {
  clientApi,
  describeFailedRemoval,
  describeRegistration,
  isHostPattern,
  ProcessLeases,
  Registration,
} from '../../../../fleet/index.ts';
import { type FlagValues, flag } from '../../../../lib/flags/index.ts';
import type { Clock } from '../../../../lib/io/index.ts';
import {
  type Child,
  type ChildExit,
  describeChildExit,
  isEndedBy,
  shellExitCode,
} from '../../../../lib/subprocess/index.ts';
import { addressesInValue } from '../../../../lib/text/index.ts';
import { EXEC_DEFAULTS, PROBE_ADDRESSES, type Probe } from '../../../../services/index.ts';
import { ExitError } from '../../../exit-error.ts';
import { changeMessage, MESSAGE_FLAG } from '../../change/message.ts';
import { parseAddressList } from '../../drain/addresses.ts';
import { drainRemoved, earlyDrainWarning } from '../../drain/registration.ts';
import { HOST_FLAGS, validateHostFlags } from '../../hosts/flags.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import type { CliDeps, RegisterDeps } from '../../invocation/deps.ts';
import { findLostMajority } from '../../invocation/majority.ts';

const FLAGS = {
  ttl: flag.seconds('time after which the key disappears if this host fails', 10),
  'probe-http': flag.string('URL that must return a status from 200 to 399'),
  'probe-tcp': flag.string('HOST:PORT that must accept a connection'),
  'probe-command': flag.string('command for /bin/sh that must exit with 0'),
  'probe-timeout': flag.seconds('time limit for one probe', 2),
  'probe-interval': flag.seconds('time between two probes', 2),
  'stop-delay': flag.seconds(
    'minimum time between removing the key and stopping the command; unless you set this flag, it applies only after a failed drain',
    2,
  ),
  'drain-timeout': flag.seconds('maximum time to wait until no load balancer uses the server', 60),
  'drain-address': flag.string("HOST:PORT,… of the server, if the key's value doesn't contain its address"),
  ...MESSAGE_FLAG,
  ...HOST_FLAGS,
};

/** Timeout for removing the key. If the store doesn't respond, the key expires with its lease. */
const REMOVAL_TIMEOUT_MS = 5_000;
/**
 * The next two constants bound the timeout of a request. A renewal must leave time to try other endpoints before the
 * lease expires.
 */
const MIN_REQUEST_TIMEOUT_MS = 500;
const REQUESTS_PER_TTL = 5;

export const register = command({
  synopsis: '[flags] <key> <value> [-- cmd args…]',
  description:
    "Runs the command, usually your server, and keeps the key in the store while the command runs and the probe succeeds. After 3 failed probes, the key is removed until a probe succeeds again. While the store can't be reached, register keeps trying.\n\n" +
    "On SIGTERM or Ctrl-C, register drains the server: it removes the key, waits until no nginx or HAProxy uses the server, and only then passes the signal to the command. A second SIGTERM or Ctrl-C ends the wait. Other signals are passed on at once. register exits with the command's exit code.",
  examples: [
    [
      'confetctl register /web/a 10.0.0.1:80 --probe-tcp 10.0.0.1:80 -- ./server',
      'run a server, and keep its key while it accepts connections',
    ],
  ],
  flags: FLAGS,
  async run(invocation, flags, origins) {
    const { deps, globals } = invocation;
    const { key, value, exec } = parseArguments(invocation);
    const { ttl, probe } = parseSettings(flags);
    const message = changeMessage(invocation, flags.message);
    const named = flags['drain-address'];
    const addresses = named === '' ? addressesInValue(value) : parseAddressList('--drain-address', named);
    const server = { key, addresses, hosts: flags.hosts, local: flags.local };
    const requestTimeoutMs = Math.min(
      globals['command-timeout'],
      Math.max(MIN_REQUEST_TIMEOUT_MS, (ttl * 1_000) / REQUESTS_PER_TTL),
    );
    const report: Report = (text) => void deps.stderr(`${key}: ${text}\n`);

    const client = await invocation.client(requestTimeoutMs);
    const services = await deps.services();
    const serverProcess = await ServerProcess.start(exec, deps, services);
    const warnOfDrain = earlyDrainWarning(invocation, server);
    let wasRegistered = false;
    const registration = new Registration(
      { key, value, ttl, check: probe && services.check(probe), checkIntervalMs: flags['probe-interval'] },
      {
        api: clientApi(client.withMessage(message)),
        leases: new ProcessLeases(services.process, deps.random),
        clock: deps.clock,
        random: deps.random,
        onChange(state) {
          wasRegistered ||= state.status === 'registered';
          report(describeRegistration(state));
          if (state.status === 'unreachable')
            void findLostMajority(invocation).then((cause) => cause && report(cause));
          void warnOfDrain();
        },
      },
    );

    const earlyExit = await serverProcess.untilExitOrStopRequest();
    if (earlyExit !== undefined) report(`the command has exited: ${describeChildExit(earlyExit)}`);
    const revision = await removeKey(registration, report);
    // Requests may outlast a key that the probe or the lease has removed.
    if (earlyExit === undefined && (revision !== 0 || wasRegistered)) {
      const { 'stop-delay': delayMs, 'drain-timeout': timeoutMs } = flags;
      const minMs = { drained: origins['stop-delay'] === 'default' ? 0 : delayMs, undrained: delayMs };
      const removal = { ...server, revision, timeoutMs, minMs, requestTimeoutMs };
      await drainRemoved(invocation, removal, serverProcess.abortOnExitOrSecondRequest());
    }
    await serverProcess.stop(report);
  },
});

/** Prints a line about the key on standard error. */
type Report = (text: string) => void;

function parseArguments({ args, argsBeforeDashes = args.length }: Invocation) {
  const [key, value, ...others] = args.slice(0, argsBeforeDashes);
  if (key === undefined || key === '' || value === undefined || others.length > 0)
    throw badArguments('register needs a key and a value: register [flags] KEY VALUE [-- cmd args…]');
  return { key, value, exec: args.slice(argsBeforeDashes) };
}

/** Validates the flags, and returns the TTL in seconds and the probe. */
function parseSettings(flags: FlagValues<typeof FLAGS>): { ttl: number; probe: Probe | undefined } {
  const { ttl, 'probe-timeout': timeoutMs } = flags;
  if (ttl < 1_000) throw badArguments('--ttl must be at least 1s');
  if (flags['probe-interval'] < 100) throw badArguments('--probe-interval must be at least 100ms');
  if (timeoutMs <= 0) throw badArguments('--probe-timeout must be positive');
  if (flags['stop-delay'] < 0) throw badArguments('--stop-delay must not be negative');
  if (flags['drain-timeout'] < 0) throw badArguments('--drain-timeout must not be negative');
  validateHostFlags(flags);
  if (!isHostPattern(flags.hosts)) throw badArguments("--hosts: expected globs such as 'web-*,!web-3'");
  const targets = {
    http: flags['probe-http'] || undefined,
    tcp: flags['probe-tcp'] || undefined,
    command: flags['probe-command'] || undefined,
  };
  for (const [key, isValid, expected] of PROBE_ADDRESSES) {
    const text = targets[key];
    if (text !== undefined && !isValid(text))
      throw badArguments(`--probe-${key} is ${JSON.stringify(text)}: expected ${expected}`);
  }
  const hasProbe = Object.values(targets).some((target) => target !== undefined);
  return { ttl: Math.ceil(ttl / 1_000), probe: hasProbe ? { ...targets, timeoutMs } : undefined };
}

/** Returns the revision of the removal: 0 if the key was gone already, and undefined if the store didn't respond. */
async function removeKey(registration: Registration, report: Report): Promise<number | undefined> {
  const revision = await registration.remove(REMOVAL_TIMEOUT_MS);
  if (revision === undefined) report(describeFailedRemoval(registration.state));
  else report(revision === 0 ? 'there is no key to remove' : 'removed');
  return revision;
}

/** The command after `--`, and the signals that ask it to stop. Without a command, only such a signal ends `register`. */
class ServerProcess {
  readonly #requests: StopRequests;
  readonly #child: Child | undefined;
  readonly #exited: Promise<ChildExit>;

  private constructor(exec: readonly string[], deps: CliDeps, services: RegisterDeps) {
    this.#requests = new StopRequests(deps, services, (signal) => this.#child?.signal(signal));
    this.#child = exec.length === 0 ? undefined : services.start(exec);
    this.#exited = this.#child?.exited ?? new Promise(() => undefined);
  }

  /** @throws {ExitError} With a shell's exit code, if the command can't be started. */
  static async start(exec: readonly string[], deps: CliDeps, services: RegisterDeps): Promise<ServerProcess> {
    const started = new ServerProcess(exec, deps, services);
    const child = started.#child;
    if (child === undefined || child.pid !== undefined) return started;
    const exit = await child.exited;
    throw new ExitError(shellExitCode(exit), exit.failure ?? '');
  }

  /** Resolves with the exit, or with undefined if the request comes first. */
  untilExitOrStopRequest(): Promise<ChildExit | undefined> {
    return Promise.race([this.#exited, this.#requests.first.then(() => undefined)]);
  }

  /** Either event makes it pointless to go on waiting for a drain. */
  abortOnExitOrSecondRequest(): AbortSignal {
    const abort = new AbortController();
    void Promise.race([this.#exited, this.#requests.second]).then(() => abort.abort());
    return abort.signal;
  }

  /**
   * Passes on the signal that has been held back, if any, and waits for the command and its remaining processes.
   * @throws {ExitError} With the command's exit code, unless that is 0 or only results from the signal.
   */
  async stop(report: Report): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    const signal = await Promise.race([child.exited.then(() => undefined), this.#requests.first]);
    this.#requests.forwardAll();
    if (signal !== undefined) child.signal(signal);
    const exit = await child.exited;
    // Behind a start script, the server may still be finishing its requests.
    if (await child.terminate(EXEC_DEFAULTS.killTimeoutMs))
      report('processes of the command did not exit in time, and were killed');
    const exitCode = shellExitCode(exit);
    const isStopped = signal !== undefined && isEndedBy(signal, exit);
    if (exitCode !== 0 && !isStopped) throw new ExitError(exitCode, '');
  }
}

/** A terminal also sends Ctrl-C to npx, which forwards it. Equal signals within this time count as one request. */
const DEBOUNCE_MS = 500;

/**
 * Intercepts the first two signals that request a service to stop, so that it can be drained first. Later ones, and all
 * other signals, are forwarded to the service immediately.
 */
export class StopRequests {
  /** `first` and `second` resolve with the signal of that request. */
  readonly first: Promise<NodeJS.Signals>;
  readonly second: Promise<NodeJS.Signals>;
  readonly #clock: Clock;
  #resolvers: ((signal: NodeJS.Signals) => void)[] = [];
  #last: { readonly signal: NodeJS.Signals; readonly atMs: number } | undefined;

  constructor(
    { clock, isTerminal }: Pick<CliDeps, 'clock' | 'isTerminal'>,
    { onSignal }: Pick<RegisterDeps, 'onSignal'>,
    forward: (signal: NodeJS.Signals) => void,
  ) {
    this.#clock = clock;
    this.first = new Promise((resolve) => this.#resolvers.push(resolve));
    this.second = new Promise((resolve) => this.#resolvers.push(resolve));
    onSignal((signal) => {
      // On a terminal, SIGHUP means that it was closed. Otherwise it asks a service to reload.
      const stops = signal === 'SIGTERM' || signal === 'SIGINT' || (signal === 'SIGHUP' && isTerminal);
      if (!stops) forward(signal);
      else if (!this.#isRepeated(signal)) (this.#resolvers.shift() ?? forward)(signal);
    });
  }

  /** Forwards every signal from now on. */
  forwardAll(): void {
    this.#resolvers = [];
  }

  #isRepeated(signal: NodeJS.Signals): boolean {
    const atMs = this.#clock.monotonicMs();
    const last = this.#last;
    if (last?.signal === signal && atMs - last.atMs < DEBOUNCE_MS) return true;
    this.#last = { signal, atMs };
    return false;
  }
}
