import { ALIVE_PREFIX } from '../../../fleet/index.js';
import { shellOperand } from '../../../lib/text/index.js';
import { fetchHistory } from '../../api/history.js';
import { fetchFileDetails } from '../../api/render.js';
import { displayOutput, encodeUtf8 } from '../../model/bytes.js';
import { invertDiff, parseUnifiedDiff } from '../../model/diff.js';
import type { HostView } from '../../model/host.js';
import { findWarnings, type Problem, statePredicate } from '../../model/problems.js';
import { formatList, shortPath } from '../../model/text.js';
import { linkTo } from '../../route.js';
import { isServingHost } from '../../state.js';
import { BadgeIcon } from '../badge.js';
import { Diff } from '../diff.js';
import { useAsync } from '../hooks.js';
import { MaskedDiff } from '../masked.js';
import { Time } from '../time.js';
import { Cause } from './cause.js';
import { RemediationPanel } from './remediation.js';

/** More problems would push the rest of the page out of view. */
const MAX_PROBLEMS = 10;

interface ProblemsProps {
  readonly problems: readonly Problem[];
  readonly offline: readonly HostView[];
}

export function Problems({ problems, offline }: ProblemsProps) {
  const omitted = problems.length - MAX_PROBLEMS;
  if (problems.length + offline.length === 0) return null;
  return (
    <div class="problems">
      {problems.slice(0, MAX_PROBLEMS).map((problem) => (
        <ProblemCard
          key={JSON.stringify([problem.dests, problem.hosts, problem.reason.message])}
          problem={problem}
        />
      ))}
      {omitted > 0 && <p class="value muted">and {omitted} more: see each host below</p>}
      {offline.length > 0 && <OfflineHostsCard views={offline} />}
    </div>
  );
}

function ProblemCard({ problem }: { readonly problem: Problem }) {
  const { badge, dests, hosts: names, reason, cause } = problem;
  const [dest] = dests;
  const [host] = names;
  const hostError = reason.code === 'HookFailed' ? 'A hook fails' : 'The configuration has an error';
  const file =
    dest !== undefined && host !== undefined && dests.length * names.length === 1
      ? { host, dest }
      : undefined;
  return (
    <article class="problem">
      <h2>
        <BadgeIcon badge={badge} colored />
        <span>
          {file === undefined ? (
            dests.length > 1 ? (
              `${dests.length} files`
            ) : (
              <span title={dest}>{dest === undefined ? hostError : shortPath(dest)}</span>
            )
          ) : (
            <a {...linkTo({ view: 'file', ...file })} title={dest}>
              {shortPath(file.dest)}
            </a>
          )}
          {dest !== undefined && ` ${statePredicate(badge, dests.length)}`} on <HostNames names={names} />{' '}
          {cause !== undefined && <Cause cause={cause} />}
        </span>
      </h2>
      <div>
        {reason.code === 'Modified' && file !== undefined && isServingHost(file.host) ? (
          <ManualEditDiff dest={file.dest} reason={reason.message} />
        ) : (
          <pre class="output">{displayOutput(reason.message)}</pre>
        )}
        {dests.length > 1 && (
          <details class="value">
            <summary>The {dests.length} files</summary>
            <p class="output">{dests.join('\n')}</p>
          </details>
        )}
      </div>
      <div class="remediation">
        <RemediationPanel problem={problem} />
      </div>
    </article>
  );
}

/** Shows the manual edit of one of the serving host's files; the reported reason if there is no diff. */
function ManualEditDiff({ dest, reason }: { readonly dest: string; readonly reason: string }) {
  const { value: details, error } = useAsync(() => fetchFileDetails(dest, 0), [reason]);
  if (details === undefined && error === '') return <p class="muted">Loading …</p>;
  if (details?.status?.status?.reason?.code !== 'MODIFIED' || !details.diff)
    return <pre class="output">{displayOutput(reason)}</pre>;
  return (
    <MaskedDiff subtrees={details.subtrees}>
      <Diff label="Manual edit" lines={invertDiff(parseUnifiedDiff(details.diff))} />
    </MaskedDiff>
  );
}

/** A warning of a file, such as that its service hasn't proved that it uses the file. */
export function FileWarning({ message }: { readonly message: string }) {
  return <p class="warning">Warning: {displayOutput(message)}</p>;
}

/** The warnings of these hosts. */
export function Warnings({ views }: { readonly views: readonly HostView[] }) {
  const warnings = findWarnings(views);
  const omitted = warnings.length - MAX_PROBLEMS;
  return (
    <>
      {warnings.slice(0, MAX_PROBLEMS).map(({ dest, message, hosts }) => (
        <FileWarning
          key={JSON.stringify([dest, message])}
          message={[views.length > 1 ? formatList(hosts) : undefined, dest, message]
            .filter((part) => part !== undefined)
            .join(': ')}
        />
      ))}
      {omitted > 0 && <p class="muted">and {omitted} more warnings: see each host below</p>}
    </>
  );
}

function HostNames({ names }: { readonly names: readonly string[] }) {
  const [host] = names;
  if (names.length !== 1 || host === undefined) return formatList(names);
  return <a {...linkTo({ view: 'host', host })}>{host}</a>;
}

function OfflineHostsCard({ views }: { readonly views: readonly HostView[] }) {
  const names = views.map(({ host }) => host.name);
  const [first] = views;
  const summary = views.length === 1 ? first?.host.summary : undefined;
  // The last change of the host's liveness key is the expiry of its lease.
  const { value } = useAsync(
    () => fetchHistory({ key: encodeUtf8(ALIVE_PREFIX + names[0]), end: '' }, 1),
    [names[0]],
  );
  const since = value?.changes[0]?.at;
  return (
    <article class="problem">
      <h2>
        <BadgeIcon badge="offline" colored />
        <span>
          <HostNames names={names} /> {names.length === 1 ? 'is' : 'are'} offline{' '}
          {names.length === 1 && since !== undefined && (
            <small>
              <Time at={since} relative />
            </small>
          )}
        </span>
      </h2>
      <p>
        {summary === undefined
          ? 'The current state of the files is unknown.'
          : `At its last report, it had ${summary.files - summary.problems} of ${summary.files} ${summary.files === 1 ? 'file' : 'files'} up to date.`}
      </p>
      <div class="remediation">
        <p>
          Check that the {names.length === 1 ? 'host is' : 'hosts are'} up and that confetd is running. To
          remove a host that no longer exists, run confetctl fleet forget{' '}
          {names.length === 1 ? shellOperand(names[0] ?? '') : 'HOST...'}.
        </p>
      </div>
    </article>
  );
}
