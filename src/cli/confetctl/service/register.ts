import {
  describeFailedRemoval,
  describeRegistration,
  ProcessLeases,
  Registration,
  registrationStore,
  remoteKeys,
} from '../../../fleet/index.js';
import type { FlagValues } from '../../../lib/flags/index.js';
import { flag } from '../../../lib/flags/index.js';
import { sleep } from '../../../lib/io/index.js';
import type { ChildExit, Probe } from '../../../render/service/index.js';
import { PROBE_ADDRESSES, shellExitCode } from '../../../render/service/index.js';
import { ExitError } from '../../exit-error.js';
import { badArguments, command, type Invocation } from '../command.js';
import { StopRequests } from './stop-requests.js';

const FLAGS = {
  ttl: flag.seconds('time after which the key disappears if this host fails', 10),
  'probe-http': flag.string('URL that must return a status from 200 to 399'),
  'probe-tcp': flag.string('HOST:PORT that must accept a connection'),
  'probe-command': flag.string('command for /bin/sh that must exit with 0'),
  'probe-timeout': flag.seconds('time limit for one probe', 2),
  'probe-interval': flag.seconds('time between two probes', 2),
  drain: flag.seconds('minimum time between removing the key and stopping the command', 2),
};

/** Time limit for removing the key. Without an answer it expires. */
const REMOVAL_MS = 5_000;
/** Grace period for processes that the command has left running. */
const LEFT_BEHIND_MS = 1_000;
/** Limits for a request. A renewal must leave time to try other endpoints before the lease expires. */
const MIN_REQUEST_MS = 500;
const REQUESTS_PER_TTL = 5;

export const register = command({
  synopsis: '[flags] <key> <value> [-- cmd args…]',
  description:
    'Keeps the key in the store while the command runs and the probe succeeds; 3 failures remove it until the probe\n' +
    'succeeds again. If the store can’t be reached, it tries again until it can.\n' +
    'SIGTERM and Ctrl-C remove the key, wait until the load balancers have been reloaded, and only then reach the\n' +
    'command; a second one ends the wait. Other signals reach it at once. The exit code is that of the command.',
  flags: FLAGS,
  async run(invocation, flags) {
    const { args, argsBeforeDashes = args.length, ports, globals } = invocation;
    const [key, value, ...others] = args.slice(0, argsBeforeDashes);
    const words = args.slice(argsBeforeDashes);
    if (key === undefined || key === '' || value === undefined || others.length > 0)
      throw badArguments('register needs a key and a value: register [flags] KEY VALUE [-- cmd args…]');
    const { ttl, probe } = settingsOf(flags);
    const requestMs = Math.min(
      globals['command-timeout'],
      Math.max(MIN_REQUEST_MS, (ttl * 1_000) / REQUESTS_PER_TTL),
    );
    const client = await invocation.client(requestMs);
    const services = await ports.services();
    const requests = new StopRequests(ports, services, (signal) => child?.signal(signal));
    const child = words.length === 0 ? undefined : services.start(words);
    if (child !== undefined && child.pid === undefined) {
      const end = await child.exited;
      throw new ExitError(shellExitCode(end), end.failure ?? '');
    }

    const tell = (text: string): void => void ports.stderr(`${key}: ${text}\n`);
    const { clock, random } = ports;
    const registration = new Registration(
      { key, value, ttl, check: probe && services.check(probe), checkIntervalMs: flags['probe-interval'] },
      {
        store: registrationStore(remoteKeys(client)),
        leases: new ProcessLeases(services.process, random.uint32()),
        clock,
        random,
        onChange: (state) => tell(describeRegistration(state)),
      },
    );
    const ended = child?.exited ?? new Promise<ChildExit>(() => undefined);
    const early = await Promise.race([ended, requests.first.then(() => undefined)]);
    if (early !== undefined) tell(`the command has ended: ${endText(early)}`);
    const revision = await registration.remove(REMOVAL_MS);
    if (revision === undefined) tell(describeFailedRemoval(registration.state));
    else tell(revision === 0 ? 'there is no key to remove' : 'removed');
    if (early === undefined && revision !== 0) {
      const change = { key, revision, leastMs: flags.drain };
      await Promise.race([drained(invocation, change, requestMs), ended, requests.second]);
    }
    if (child === undefined) return;
    const signal = await Promise.race([ended.then(() => undefined), requests.first]);
    requests.passOnAll();
    if (signal !== undefined) child.signal(signal);
    const end = await ended;
    await child.killProcessGroup(LEFT_BEHIND_MS);
    // A command that ends by the signal that it was sent has done what was asked.
    const exitCode = signal !== undefined && end.signal === signal ? 0 : shellExitCode(end);
    if (exitCode !== 0) throw new ExitError(exitCode, '');
  },
});

/** Fails with a message that names the flag. */
function settingsOf(flags: FlagValues<typeof FLAGS>): { ttl: number; probe: Probe | undefined } {
  const { ttl, drain, 'probe-timeout': timeoutMs } = flags;
  if (ttl < 1_000) throw badArguments('--ttl must be at least 1s');
  if (flags['probe-interval'] < 100) throw badArguments('--probe-interval must be at least 100ms');
  if (timeoutMs <= 0) throw badArguments('--probe-timeout must be positive');
  if (drain < 0) throw badArguments('--drain must not be negative');
  const parts = {
    http: flags['probe-http'] || undefined,
    tcp: flags['probe-tcp'] || undefined,
    command: flags['probe-command'] || undefined,
  };
  for (const [key, isValid, expected] of PROBE_ADDRESSES) {
    const text = parts[key];
    if (text !== undefined && !isValid(text))
      throw badArguments(`--probe-${key} is ${JSON.stringify(text)}: expected ${expected}`);
  }
  const hasProbe = Object.values(parts).some((part) => part !== undefined);
  return { ttl: Math.ceil(ttl / 1_000), probe: hasProbe ? { ...parts, timeoutMs } : undefined };
}

function endText(end: ChildExit): string {
  return end.failure ?? (end.signal === undefined ? `exit ${end.exitCode}` : `killed by ${end.signal}`);
}

/** Time limit for renderers that take longer than asked, for example because they wait for their next reload. */
const RENDERING_MS = 15_000;

/** A key was removed; `revision` is undefined if the store didn't answer. */
interface Removal {
  readonly key: string;
  readonly revision: number | undefined;
  readonly leastMs: number;
}

/**
 * Waits for `leastMs`, and until the renderers at all endpoints have applied a removed key, so that no load balancer
 * uses the server any more.
 */
async function drained(
  invocation: Invocation,
  { key, revision, leastMs }: Removal,
  requestMs: number,
): Promise<void> {
  const { endpoints } = invocation.globals;
  await Promise.all([
    sleep(invocation.ports.clock, leastMs),
    ...(revision === undefined ? [] : endpoints.map((endpoint) => rendered(endpoint, revision))),
  ]);

  async function rendered(endpoint: string, revision: number): Promise<void> {
    const client = await invocation.clientOf([endpoint], requestMs);
    try {
      await client.renderWait(revision, RENDERING_MS, Buffer.from(key, 'utf8'));
    } catch {
      // An etcd has no renderer, and a host that is down needs none.
    } finally {
      client.close();
    }
  }
}
