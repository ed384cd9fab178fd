import { describeTotals, type HostState, hostState } from '../../../fleet/index.ts';
import { ALL_KEYS, type KeyRange, RESERVED } from '../../../lib/index.ts';
import { readsAll } from '../../api/access.ts';
import { describeHidden, type HostView, hostBadge, isOffline } from '../../model/host.ts';
import { formatList } from '../../model/text.ts';
import {
  changes,
  cluster,
  clusterHeadline,
  connection,
  findings,
  fleet,
  hasMajority,
  heading,
  hosts,
  localStatus,
  servingHost,
  session,
} from '../../state.ts';
import { Changes } from '../changes.tsx';
import { ErrorBoundary } from '../error-boundary.tsx';
import { HiddenFiles } from '../hidden.tsx';
import { Drift } from './drift.tsx';
import { Grid } from './grid.tsx';
import { Hooks } from './hook-list.tsx';
import { Problems, Warning } from './problems.tsx';

const MAX_IGNORED = 5;

/** The default view: all files on all hosts, their problems, and recent changes. */
export function OverviewPage() {
  const { value: views } = hosts;
  const hasFiles = views.some(({ host }) => (host.summary?.files ?? 0) > 0);
  const hasHooks = views.some(({ host }) => (host.summary?.hooks ?? 0) > 0);
  const canRead = (keys: KeyRange) => readsAll(session.value?.access, keys);
  const { hosts: reporting, ignored } = fleet.value;
  const stopped = views.filter(({ host }) => host.presence === 'stopped').map(({ host }) => host.name);
  const { problems, warnings } = findings.value;
  const hasProblems = problems.length + warnings.length > 0 || clusterHeadline.value !== undefined;
  const isEmpty =
    !hasFiles && !hasHooks && !hasProblems && views.every((view) => describeHidden(view) === '');
  if (isEmpty && ignored.length === 0 && canRead(ALL_KEYS))
    return localStatus.value === undefined ? <StoreOnly /> : <GettingStarted />;
  return (
    <>
      <section>
        <h1>{isEmpty && !canRead(RESERVED) ? `No files on ${servingHost.value}` : heading.value}</h1>
        {!hasMajority.value && (
          <p class="muted">
            {connection.value.isStoreDown
              ? 'The reports of the hosts are in the store.'
              : 'No host can report without a majority.'}{' '}
            {localStatus.value === undefined
              ? 'The state of the files is unknown.'
              : `This page shows the present state of ${servingHost.value}. That of the other hosts is unknown.`}
          </p>
        )}
        {reporting.length > 0 && hasMajority.value && (
          <p class="muted">
            {describeTotals(views.map(countedState))}.
            {stopped.length > 0 && ` Stopped: ${formatList(stopped)}.`}
          </p>
        )}
        {views.map((view) => (
          <HiddenFiles key={view.host.name} view={view} />
        ))}
        {!canRead(RESERVED) && hasMajority.value && (isEmpty || (cluster.value?.members.length ?? 0) > 1) && (
          <p class="muted">
            You see only the files of {servingHost.value}. All hosts are shown to users with the permission{' '}
            <code>read {RESERVED.key} --prefix</code>.
          </p>
        )}
      </section>
      <ErrorBoundary name="The files">{hasFiles && <Grid hosts={views} />}</ErrorBoundary>
      <Problems problems={problems} offline={views.filter(isOffline)} warnings={warnings} />
      <section class="notes">
        {ignored.slice(0, MAX_IGNORED).map(({ key, message }) => (
          <Warning key={key} code="" message={message} />
        ))}
        {ignored.length > MAX_IGNORED && (
          <p class="muted">and {ignored.length - MAX_IGNORED} more ignored records</p>
        )}
        {hasMajority.value && <Drift views={views} />}
      </section>
      <ErrorBoundary name="The hooks">
        <Hooks views={views} />
      </ErrorBoundary>
      <ErrorBoundary name="The recent changes">
        {changes.value !== undefined && changes.value.length > 0 && <Changes list={changes.value} />}
      </ErrorBoundary>
    </>
  );
}

/** A summary doesn't tell of a member's problems. */
function countedState(view: HostView): HostState {
  const badge = hostBadge(view);
  return badge === 'critical' || badge === 'failed' ? 'failed' : hostState(view.host);
}

function StoreOnly() {
  return (
    <section>
      <h1>No files yet</h1>
      <p class="muted">
        This member only stores <a href="#keys">keys</a>, because it runs with <code>--no-render</code>. The
        files of other daemons appear here when those report them.
      </p>
    </section>
  );
}

function GettingStarted() {
  return (
    <section>
      <h1>No files yet</h1>
      <p class="muted">
        confetd renders each file from a template and keys. Follow these steps on this host to create your
        first file.
      </p>
      <ol class="steps">
        <li>
          <h2>Declare the file in conf.d/motd.toml</h2>
          <pre class="output">{'[template]\nsrc = "motd.hbs"\ndest = "/etc/motd"\nkeys = ["/motd"]'}</pre>
          <p class="muted">
            conf.d and templates are in /etc/confetd, or in the directory named by --confdir.
          </p>
        </li>
        <li>
          <h2>Write its template, templates/motd.hbs</h2>
          <pre class="output">{'Welcome. {{getv "/motd"}}'}</pre>
        </li>
        <li>
          <h2>Set the key</h2>
          <pre class="output">{"confetctl put --wait /motd 'Be kind to this host.'"}</pre>
          <p class="muted">The command returns as soon as the file is in place.</p>
        </li>
      </ol>
    </section>
  );
}
