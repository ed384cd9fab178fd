import { flag } from '../../../lib/flags/index.ts';
import { messageOf } from '../../../lib/index.ts';
import { byteText, printableLine } from '../../../lib/text/index.ts';
import { failure } from '../../exit-error.ts';
import { textOrJson } from '../../output/printer.ts';
import { abbreviateList } from '../../progress.ts';
import { DRAIN_TIMEOUT_MS } from '../change/flags.ts';
import { parseAddressList } from '../drain/addresses.ts';
import { awaitDrain } from '../drain/wait.ts';
import { requireSingleEndpoint } from '../hosts/endpoint.ts';
import { HOST_FLAGS, validateHostFlags } from '../hosts/flags.ts';
import { prepareWaitRequest, selectHosts } from '../hosts/request.ts';
import { findScope, findStore } from '../hosts/scope.ts';
import { revisionArgument } from '../invocation/arguments.ts';
import { badArguments, command, type Invocation } from '../invocation/command.ts';
import { withReport } from '../invocation/report.ts';
import { MAX_TXN_OPS_FLAG } from '../keys/bulk.ts';
import { awaitEqual, planTemplates, readTemplateSet } from '../keys/template-set.ts';
import { transactionLimits } from '../keys/write.ts';
import { awaitHosts } from '../wait/all-hosts.ts';
import { judgeWait } from '../wait/judge.ts';
import { awaitRevision } from '../wait/one-daemon.ts';

export const waitForHosts = command({
  synopsis:
    '[REVISION] [--confdir DIR [--template-set NAME]] [--drain=ADDRESSES] [--hosts GLOBS | --local] [flags]',
  description:
    'Use this command after a change that was made without --wait, or after editing a template. REVISION defaults to the newest revision. A host answers when its files and hooks have applied that revision, using the resources and templates that are now on its disk. Each host first refreshes its polled inputs, such as DNS.\n\n' +
    'The exit code is 1 if a file or hook has failed or is blocked, if a pause keeps a change from it, if a resource or a template has an error, if a host is offline, if there is no host to wait for, or if the timeout passes. Even with --local, the store must confirm its newest revision. With --drain, a hook is only a warning. So is a file that keeps its previous content, unless you give REVISION or --confdir.',
  examples: [
    ['confetctl wait --local --strict', 'succeed only if this host is up to date, without warnings'],
    ['confetctl wait --confdir .', 'wait until all hosts use the templates in this directory'],
    ['confetctl wait --drain=10.0.0.1:80', 'wait until no load balancer uses this server'],
  ],
  flags: {
    confdir: flag.string('also wait until the hosts have the conf.d and templates of this local directory'),
    'template-set': flag.string(
      "with --confdir: the hosts use this set of stored templates, which must equal the directory's",
    ),
    drain: flag.string(
      'also wait until no nginx or HAProxy uses these servers: HOST:PORT,…; the default timeout is then 5m',
    ),
    ...HOST_FLAGS,
    timeout: flag.seconds('maximum time to wait', 60),
    strict: flag.boolean(
      'also fail if a file has a warning, such as that its service is stopped, or if the list of a list sync is stale',
    ),
  },
  async run(
    invocation,
    { confdir, 'template-set': templateSet, drain, hosts, local, timeout, strict },
    origins,
  ) {
    const wanted = revisionArgument(invocation, 'wait');
    if (timeout < 0) throw badArguments('--timeout must not be negative');
    const hasSet = origins['template-set'] !== 'default';
    if (hasSet && confdir === '') throw badArguments('--template-set needs --confdir');
    validateHostFlags({ hosts, local });
    if (local) requireSingleEndpoint(invocation);
    // Refuses other formats before the wait begins.
    textOrJson(invocation.globals['write-out'], false, true);
    const { digest, checkout } = confdir === '' ? {} : await readCheckout(invocation, confdir, templateSet);
    const addresses = origins.drain === 'default' ? undefined : [...parseAddressList('--drain', drain)];
    const timeoutMs = addresses && origins.timeout === 'default' ? DRAIN_TIMEOUT_MS : timeout;
    const strictness = { strict };
    invocation.retryFor(timeoutMs);
    const { daemon, store } = await findScope(invocation, { local });
    const storedAt = hasSet
      ? await awaitTemplates(store ?? (await findStore(invocation)), confdir, templateSet, timeoutMs)
      : 0;
    const revision = wanted === undefined ? undefined : Math.max(wanted, storedAt);
    const target = { ...(revision !== undefined && { revision }), ...(digest && { digest }) };
    // Only the store can drain, select hosts by name, or answer for several endpoints.
    const needsStore = addresses !== undefined || hosts !== '' || daemon?.globals.endpoints.length !== 1;
    await withReport(invocation, async (report) => {
      if (daemon !== undefined && store === undefined && !needsStore)
        return await judgeWait(
          daemon,
          report,
          await awaitRevision(daemon, { ...target, strict, checkout }, timeoutMs),
          strictness,
        );
      const asked = store ?? (await findStore(invocation));
      const pattern = await selectHosts(daemon ?? asked, { hosts, local });
      const fleet = await prepareWaitRequest(asked, addresses ? 'drain' : 'wait', pattern, daemon);
      const request = { ...target, hosts: pattern, ...(strict && { strict }) };
      const wait = { fleet, request, checkout, timeoutMs, strictness };
      if (addresses === undefined) await judgeWait(asked, report, await awaitHosts(asked, wait), strictness);
      else await awaitDrain(asked, report, { ...wait, request: { ...request, addresses } });
    });
  },
});

async function readCheckout({ deps }: Invocation, confdir: string, templateSet: string) {
  const configFiles: string[] = [];
  const digest = await deps
    .configDigest(confdir, templateSet, (line) => configFiles.push(line))
    .catch((error: unknown) => {
      throw badArguments(`--confdir: ${messageOf(error)}`);
    });
  return { digest, checkout: { confdir, templateSet, configFiles } };
}

/** Waits until the store has the directory's templates. Returns a revision at which it has them. */
async function awaitTemplates(
  store: Invocation,
  confdir: string,
  name: string,
  timeoutMs: number,
): Promise<number> {
  const set = await readTemplateSet(store, confdir, name);
  const limits = transactionLimits(
    MAX_TXN_OPS_FLAG['max-txn-ops'].default,
    store.globals['max-request-bytes'],
  );
  let revision = 0;
  const differing = await awaitEqual(store, timeoutMs, async () => {
    const plan = await planTemplates(await store.client(), set, limits);
    revision = plan.revision;
    return plan.changes.map(({ key }) => printableLine(byteText(key).slice(set.root.length + 1)));
  });
  if (differing.length === 0) return revision;
  throw failure(
    `the set ${name} differs from the templates of ${confdir} in ${abbreviateList(differing)}: store them with confetctl apply --template-set`,
  );
}
