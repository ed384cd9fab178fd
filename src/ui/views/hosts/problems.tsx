import { useSignal } from '@preact/signals';
import { ALIVE_PREFIX, type Cause, isOfHost, type ReportedProblem } from '../../../fleet/index.ts';
import { plural, shellOperand, shellQuote } from '../../../lib/text/index.ts';
import { warningLabel } from '../../../proto/index.ts';
import { displayOutput, encodeUtf8 } from '../../api/bytes.ts';
import { fetchHistory } from '../../api/history.ts';
import { fetchFileDetails } from '../../api/render.ts';
import { invertDiff, parseUnifiedDiff } from '../../model/diff.ts';
import { type HostView, isCritical } from '../../model/host.ts';
import {
  countDests,
  destsOf,
  hasCritical,
  hostsOf,
  isFile,
  namingTitle,
  titleText,
} from '../../model/problems.ts';
import { capitalize, formatList } from '../../model/text.ts';
import { linkTo } from '../../route.ts';
import { fleet, hosts, isServingHost, localStatus } from '../../state.ts';
import { BadgeIcon } from '../badge.tsx';
import { Toggle } from '../controls.tsx';
import { Diff } from '../diff.tsx';
import { ErrorBoundary } from '../error-boundary.tsx';
import { useAsync } from '../hooks.ts';
import { MaskedDiff } from '../masked.tsx';
import { Time } from '../time.tsx';
import { CausingChange } from './cause.tsx';
import { Commands, connectionFlags } from './commands.tsx';
import { NextSteps } from './steps.tsx';

/** More problems, or more warnings, would push the rest of the page out of view. */
const MAX_CARDS = 10;

interface ProblemsProps {
  readonly problems: readonly Cause[];
  readonly offline: readonly HostView[];
  readonly warnings: readonly Cause[];
}

/** One card for each cause, the most severe first. */
export function Problems({ problems, offline, warnings }: ProblemsProps) {
  if (problems.length + offline.length + warnings.length === 0) return null;
  return (
    <section class="problems" aria-label="Problems and warnings">
      <Cards causes={problems} />
      {offline.length > 0 && (
        <ErrorBoundary name="The offline hosts">
          <OfflineHostsCard views={offline} />
        </ErrorBoundary>
      )}
      <Cards causes={warnings} />
    </section>
  );
}

function Cards({ causes }: { readonly causes: readonly Cause[] }) {
  const showsAll = useSignal(false);
  return (
    <>
      {causes.slice(0, showsAll.value ? undefined : MAX_CARDS).map((cause) => (
        <ErrorBoundary key={keyOf(cause)} name={`A problem on ${formatList(hostsOf(cause))}`}>
          <Card cause={cause} />
        </ErrorBoundary>
      ))}
      {causes.length > MAX_CARDS && (
        <p>
          <Toggle isOpen={showsAll}>
            {showsAll.value ? 'Show fewer' : `Show ${causes.length - MAX_CARDS} more`}
          </Toggle>
        </p>
      )}
    </>
  );
}

function keyOf({ occurrences: [{ host, dest, reason }] }: Cause): string {
  return JSON.stringify([host, dest, reason.code, reason.message]);
}

function Card({ cause }: { readonly cause: Cause }) {
  const { occurrences, consequences } = cause;
  const [first] = occurrences;
  const { host, dest, state, reason } = first;
  const { subject, predicate } = namingTitle(cause);
  const names = hostsOf(cause);
  const dests = destsOf(cause);
  const isCounted = dests.length > 1 && subject === countDests(dests);
  // Only the serving host has the details of a file.
  const linked = occurrences.find((one) => isServingHost(one.host)) ?? first;
  const badge = hasCritical(cause) ? 'critical' : state;
  const more = occurrences.reduce((sum, one) => sum + (one.more ?? 0), 0);
  return (
    <article class="problem" data-state={badge}>
      <h2>
        <BadgeIcon badge={badge} colored />
        <span>
          {isFile(dest) && !isCounted ? (
            <a {...linkTo({ view: 'file', host: linked.host, dest: linked.dest })} title={linked.dest}>
              {displayOutput(subject)}
            </a>
          ) : (
            displayOutput(subject)
          )}{' '}
          {predicate}{' '}
          {isOfHost(first) && (
            <>
              on <HostNames names={names} /> <CausingChange occurrence={first} />
            </>
          )}
        </span>
      </h2>
      <div class="explanation">
        <Message cause={cause} />
        {more > 0 && <p class="muted">and {more.toLocaleString('en')} more with the same reason</p>}
        {reason.code === 'Modified' && occurrences.length === 1 && isServingHost(host) && (
          <ManualEditDiff dest={dest} message={reason.message} />
        )}
        {isCounted && (
          <details>
            <summary>The {subject}</summary>
            <p class="output">{displayOutput(dests.join('\n'))}</p>
          </details>
        )}
        <Labels cause={cause} />
      </div>
      <NextSteps cause={cause} />
      {consequences.length > 0 && (
        <div class="consequences">
          <h3 class="muted">As a result</h3>
          {consequences.slice(0, MAX_CARDS).map((held) => (
            <Consequence key={keyOf(held)} cause={held} />
          ))}
          {consequences.length > MAX_CARDS && <p class="muted">and {consequences.length - MAX_CARDS} more</p>}
        </div>
      )}
    </article>
  );
}

/** The severity and the reason, as alerts name them, and the subjects that the heading doesn't name. */
function Labels({ cause: { occurrences } }: { readonly cause: Cause }) {
  const { severity, code } = (occurrences.find(isCritical) ?? occurrences[0]).reason;
  if (!severity) return null;
  const subjects = new Set(occurrences.flatMap(({ dest, subject }) => (dest === '' && subject) || []));
  return (
    <p class="labels muted">
      <span class={severity === 'critical' ? severity : undefined}>{severity}</span> · <code>{code}</code>
      {subjects.size > 0 && (
        <>
          {' '}
          · <code>{displayOutput(formatList([...subjects]))}</code>
        </>
      )}
    </p>
  );
}

/** The daemon's message. That of a failure usually quotes a program's output. */
function Message({ cause }: { readonly cause: Cause }) {
  const [{ state, reason }] = cause.occurrences;
  const text = displayOutput(reason.message);
  return state === 'failed' ? <pre class="output">{text}</pre> : <p class="message">{text}</p>;
}

/** A consequence ends with its cause, so its own message and steps are folded away. */
function Consequence({ cause }: { readonly cause: Cause }) {
  const [first] = cause.occurrences;
  const { dest, reason } = first;
  const where = isOfHost(first) ? ` on ${formatList(hostsOf(cause))}` : '';
  return (
    <details>
      <summary>
        {displayOutput(titleText(namingTitle(cause)) + where)}
        {dest !== '' && reason.summary && <span class="muted">: {displayOutput(reason.summary)}</span>}
      </summary>
      <Message cause={cause} />
      <Labels cause={cause} />
      <NextSteps cause={cause} />
    </details>
  );
}

/** Shows the manual edit of one of the serving host's files, if the user may see it. */
function ManualEditDiff({ dest, message }: { readonly dest: string; readonly message: string }) {
  // The daemon has the diff once it has counted the edit.
  const drifts = localStatus.value?.resources.find((file) => file.dest === dest)?.drifts;
  const { value: details } = useAsync(() => fetchFileDetails(dest), [message, drifts]);
  if (details?.status?.status?.reason?.code !== 'Modified' || !details.diff) return null;
  return (
    <MaskedDiff subtrees={details.subtrees}>
      <Diff label="Manual edit" lines={invertDiff(parseUnifiedDiff(details.diff))} />
    </MaskedDiff>
  );
}

/** A warning that needs no card, because its subject is clear. */
export function Warning(warning: Pick<ReportedProblem['reason'], 'code' | 'message' | 'isExpected'>) {
  return (
    <p class="note">
      <BadgeIcon badge="warning" colored />
      <span>
        {capitalize(warningLabel(warning))}: {displayOutput(warning.message)}
      </span>
    </p>
  );
}

function HostNames({ names }: { readonly names: readonly string[] }) {
  const [host] = names;
  // A member without a renderer has no page.
  if (names.length !== 1 || host === undefined || !hosts.value.some((view) => view.host.name === host))
    return <span title={names.join(', ')}>{formatList(names)}</span>;
  return <a {...linkTo({ view: 'host', host })}>{host}</a>;
}

/** An offline host can't explain itself, so this is the only card whose text is the page's own. */
function OfflineHostsCard({ views }: { readonly views: readonly HostView[] }) {
  const names = views.map(({ host }) => host.name);
  const [first] = views;
  const summary = views.length === 1 ? first?.host.summary : undefined;
  // The last change of the host's liveness key is the expiry of its lease. A member is known to be down before that.
  const stored = fleet.value.hosts.find(({ host }) => host.name === names[0])?.host.presence;
  const { value, isCurrent } = useAsync(
    () => fetchHistory({ key: encodeUtf8(ALIVE_PREFIX + names[0]), end: '' }, 1),
    [names[0], stored],
  );
  const last = value?.changes[0];
  const since = isCurrent && last?.kind !== 'put' ? last?.at : undefined;
  const forget = (name: string) =>
    `confetctl forget ${connectionFlags().map(shellQuote).join(' ')} ${shellOperand(name)}`;
  return (
    <article class="problem" data-state="offline">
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
      <p class="explanation">
        {summary === undefined
          ? 'The current state of the files is unknown.'
          : `At its last report, it had ${summary.files - summary.problems} of ${plural(summary.files, 'file')} up to date.`}
      </p>
      <ol class="next-steps" aria-label="What to do">
        <li>Check that confetd runs there, and that it reaches the store.</li>
        <li>
          <p>To forget a host that no longer exists:</p>
          <Commands lines={names.map(forget)} />
        </li>
      </ol>
    </article>
  );
}
