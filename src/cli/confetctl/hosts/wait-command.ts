import { flag } from '../../../lib/flags/index.js';
import { messageOf } from '../../../lib/index.js';
import { failure } from '../../exit-error.js';
import { revisionArgument } from '../arguments.js';
import { badArguments, command, type Invocation } from '../command.js';
import { parseAddressList } from '../drain/addresses.js';
import { awaitDrain } from '../drain/wait.js';
import { DRAIN_TIMEOUT_MS, HOSTS_FLAG } from '../keys/wait-flags.js';
import { withReport } from '../report.js';
import { NO_HOSTS } from './reports.js';
import { prepareRequest } from './request.js';
import { awaitHosts } from './wait.js';

export const fleetWait = command({
  synopsis: '[REVISION] [--confdir DIR] [--drain=ADDRESSES] [--hosts GLOBS] [--timeout 60s] [--strict]',
  description:
    'The default is the newest revision. Each host answers when its files and hooks have it, with the conf.d and templates that are on its disk.\n' +
    'The exit code is 1 if one has failed or is blocked or paused, if a host is offline, if no host was counted, or on timeout. Hosts whose confetd was stopped cleanly aren’t counted, except by --drain.',
  flags: {
    confdir: flag.string('also wait until the hosts have the conf.d and templates of this local directory'),
    drain: flag.string(
      'also wait until no nginx or HAProxy uses these servers: HOST:PORT,…; the default timeout is then 5m',
    ),
    hosts: HOSTS_FLAG,
    timeout: flag.seconds('maximum time to wait', 60, { synonyms: ['wait-timeout'] }),
    strict: flag.boolean('also fail if a file has a warning, such as that its service is stopped'),
  },
  async run(invocation, { confdir, drain, hosts, timeout, strict }, origins) {
    const revision = revisionArgument(invocation, 'fleet wait');
    if (timeout < 0) throw badArguments('--timeout must not be negative');
    const digest = confdir === '' ? undefined : await digestOf(invocation, confdir);
    const addresses = origins.drain === 'default' ? undefined : [...parseAddressList('--drain', drain)];
    const fleet = await prepareRequest(await invocation.client(), addresses ? 'drain' : 'wait', hosts);
    if (fleet.isAlone && addresses === undefined) throw failure(NO_HOSTS);
    const request = { hosts, ...(revision !== undefined && { revision }), ...(digest && { digest }) };
    const timeoutMs = addresses && origins.timeout === 'default' ? DRAIN_TIMEOUT_MS : timeout;
    const wait = { fleet, timeoutMs, strictness: { strict } };
    await withReport(invocation, (report) =>
      addresses === undefined
        ? awaitHosts(invocation, report, { ...wait, request })
        : awaitDrain(invocation, report, { ...wait, request: { ...request, addresses } }),
    );
  },
});

function digestOf({ deps }: Invocation, confdir: string): Promise<string> {
  return deps.configDigest(confdir).catch((error: unknown) => {
    throw badArguments(`--confdir: ${messageOf(error)}`);
  });
}
