import { useSignal } from '@preact/signals';
import { inKeyRanges } from '../../../backends/index.ts';
import { shellOperand } from '../../../lib/text/index.ts';
import type { ResourceStatus } from '../../../proto/generated/render.ts';
import { stateName, stateText } from '../../../proto/index.ts';
import { decodeUtf8, displayOutput } from '../../api/bytes.ts';
import { decode } from '../../api/decode.ts';
import { type FileDetails, fetchFileWithTexts, toState } from '../../api/render.ts';
import type { Badge } from '../../model/badges.ts';
import { fileBadge, type HostView } from '../../model/host.ts';
import { declaredPath } from '../../model/paths.ts';
import { copiesOf } from '../../model/places.ts';
import { problemOfFile } from '../../model/problems.ts';
import { baseName, capitalize } from '../../model/text.ts';
import { linkTo } from '../../route.ts';
import { changes, hosts, isServingHost, localStatus, now } from '../../state.ts';
import { BadgeIcon, StatusBadge } from '../badge.tsx';
import { setTo } from '../controls.tsx';
import { HiddenFiles } from '../hidden.tsx';
import { useAsync } from '../hooks.ts';
import { CausingChange } from './cause.tsx';
import { Commands } from './commands.tsx';
import { FileDependencies } from './dependencies.tsx';
import { FileChange } from './file-change.tsx';
import { FileHistory } from './history.tsx';
import { Warning } from './problems.tsx';
import { NextSteps, PauseButton } from './steps.tsx';
import { FileTexts } from './texts.tsx';

interface FileProps {
  /** The host's name. */
  readonly name: string;
  readonly dest: string;
}

const PAUSABLE: readonly Badge[] = ['up_to_date', 'pending', 'blocked', 'failed'];

/** One file on one host: its state, its last change, its text and template, its dependencies and its history. */
export function FilePage({ name, dest }: FileProps) {
  const view = hosts.value.find(({ host }) => host.name === name);
  if (view === undefined) return <h1>There is no host named {name}</h1>;
  const local = isServingHost(name)
    ? localStatus.value?.resources.find((file) => file.dest === dest)
    : undefined;
  return (
    <>
      <section>
        <p class="muted">
          <a href="#hosts">Hosts</a> › <a {...linkTo({ view: 'host', host: name })}>{name}</a> ›{' '}
          <code>{dest}</code>
        </p>
        <h1>
          {baseName(dest)} on {name}
        </h1>
        <OtherHosts name={name} dest={dest} />
        {PAUSABLE.includes(fileBadge(view, dest)) && <PauseButton host={name} dest={dest} />}
      </section>
      {!view.isRunning ? (
        <p>
          {view.isUnknown ? `No current report of ${name} can be read` : `${name} has stopped reporting`}, so
          the state of this file is unknown.
        </p>
      ) : local !== undefined ? (
        <LocalFile view={view} file={local} />
      ) : view.status !== undefined ? (
        <UnlistedFile view={view} />
      ) : (
        <ReportedFile view={view} dest={dest} />
      )}
    </>
  );
}

/** More hosts would hide the rest of the page. */
const MAX_HOSTS = 16;

/** The same file on other hosts, those with a problem first. */
function OtherHosts({ name, dest }: FileProps) {
  const paths = copiesOf([dest], hosts.value);
  const all = hosts.value.flatMap((view) => {
    const { host, files, badges } = view;
    // A host doesn't say which items of a for_each it has, unless they have a problem.
    const path = [...paths].find((file) => badges.has(file) || files.includes(file));
    if (path === undefined && host.name !== name) return [];
    return { host: host.name, path: path ?? dest, badge: fileBadge(view, path ?? dest) };
  });
  if (all.length < 2) return null;
  const chosen = new Set(
    all
      .toSorted((a, b) => rank(a) - rank(b))
      .slice(0, MAX_HOSTS)
      .map(({ host }) => host),
  );
  function rank({ host, badge }: (typeof all)[number]): number {
    return host === name ? 0 : badge === 'up_to_date' ? 2 : 1;
  }
  return (
    <nav class="hosts" aria-label="The same file on other hosts">
      {all
        .filter(({ host }) => chosen.has(host))
        .map(({ host, path, badge }) => (
          <a
            key={host}
            {...linkTo({ view: 'file', host, dest: path })}
            class={`badge ${badge}`}
            aria-current={host === name ? 'page' : undefined}
          >
            <BadgeIcon badge={badge} />
            {host}
            <span class="sr-only">{stateText(badge)}</span>
          </a>
        ))}
      {all.length > MAX_HOSTS && <span class="muted">and {all.length - MAX_HOSTS} more</span>}
    </nav>
  );
}

interface HostFileProps {
  readonly view: HostView;
  readonly dest: string;
}

/** A path that the serving host's status lacks. */
function UnlistedFile({ view }: Pick<HostFileProps, 'view'>) {
  const { hidden = 0, filesKnown } = view.status ?? {};
  const { name } = view.host;
  if (!filesKnown) return <p>{name} doesn't know all of its files yet.</p>;
  if (hidden === 0) return <p>confetd manages no such file on {name}.</p>;
  return (
    <section>
      <p>The state of this file is unknown: {name} has no such file, or you may not see it.</p>
      <HiddenFiles view={view} />
    </section>
  );
}

/** A file that the page knows only from a report: its state, and the command that shows its details. */
function ReportedFile({ view, dest }: HostFileProps) {
  const { name } = view.host;
  const isKnown = fileBadge(view, dest) !== 'unknown' && (view.badges.has(dest) || view.files.includes(dest));
  const pattern = declaredPath(view.files, dest);
  return (
    <div class="columns">
      <div>
        {isKnown ? (
          <FileState view={view} dest={dest} />
        ) : pattern !== dest && fileBadge(view, pattern) === 'up_to_date' ? (
          <p>
            {name} reports no problem with this file, but doesn't say which files of <code>{pattern}</code> it
            has.
          </p>
        ) : (
          <p>The report of {name} doesn't say what state this file is in.</p>
        )}
      </div>
      <aside>
        <section>
          <h2>Details</h2>
          {isServingHost(name) ? (
            <p>
              The file, its template and its history are only for a user who may read all of its keys. Or run
              on {name}, as root:
            </p>
          ) : (
            <p>
              The file, its template and its history are available only on {name}. If that host is a member,
              its own page shows them. Or run there:
            </p>
          )}
          <Commands lines={[`confetctl why --local ${shellOperand(dest)}`]} />
        </section>
      </aside>
    </div>
  );
}

/** A file of the serving host, whose details the page can fetch. */
function LocalFile({ view, file }: { readonly view: HostView; readonly file: ResourceStatus }) {
  const { name } = view.host;
  const refreshCount = useSignal(0);
  // The details are fetched again when the file's state changes, not for every revision.
  const { dest, subtrees, status, swaps, drifts, renders } = file;
  const newest =
    changes.value?.find(({ key }) => inKeyRanges(subtrees, decodeUtf8(key) ?? ''))?.revision ?? 0;
  const hasApplied = (status?.appliedRevision ?? 0) >= newest;
  const stateKey = JSON.stringify([status?.reason, status?.warnings]);
  // A change of the template or a repair rewrites the file without a change of keys.
  // Each render of a file that is held back may give another diff. Fetching the details of a failed one repeats its check.
  const heldRenders = ['up_to_date', 'failed'].includes(stateName(status)) ? 0 : renders;
  // No counter shows an edit of a paused file, so its details are fetched with each status.
  const polledAt = stateName(status) === 'paused' ? now.value : 0;
  const inputs = [newest, hasApplied, stateKey, swaps, drifts, heldRenders, polledAt, refreshCount.value];
  const { value: details, error } = useAsync(() => fetchFileWithTexts(dest), inputs);
  return (
    <div class="columns">
      <div>
        <FileState view={view} dest={dest} file={file} details={details} />
        {error !== '' && (
          <p class="alert" role="alert">
            The details couldn't be loaded: {error}{' '}
            <button type="button" class="text" onClick={setTo(refreshCount, refreshCount.value + 1)}>
              Reload
            </button>
          </p>
        )}
        {details === undefined && error === '' && <p class="muted">Loading …</p>}
        {details !== undefined && <FileChange details={details} />}
        {details !== undefined && <FileTexts details={details} />}
      </div>
      {details !== undefined && (
        <aside>
          <FileDependencies details={details} />
          <FileHistory name={name} list={details.reconciles ?? []} />
        </aside>
      )}
    </div>
  );
}

interface FileStateProps extends HostFileProps {
  /** Both are only known for a file of the serving host. */
  readonly file?: ResourceStatus;
  readonly details?: FileDetails | undefined;
}

function FileState({ view, dest, file, details }: FileStateProps) {
  const problem = problemOfFile(view, dest, file && localStatus.value);
  const { status } = details?.status ?? {};
  if (problem === undefined) {
    // The details may be newer than the host's report.
    const badge = status ? toState(status) : file ? stateName(file.status) : fileBadge(view, dest);
    const reason = status?.reason?.message;
    const reported = view.problems.filter(({ state }) => state === 'warning');
    const warnings =
      status === undefined
        ? reported.flatMap((warning) => (warning.dest === dest ? [warning.reason] : []))
        : (status.warnings ?? []).map((warning) => decode('Reason', warning));
    return (
      <section>
        <h2>
          <StatusBadge badge={badge}>{capitalize(stateText(badge))}</StatusBadge>
        </h2>
        {reason !== undefined && <p>{capitalize(displayOutput(reason))}</p>}
        {warnings.map(({ code, message, isExpected }) => (
          <Warning key={message} code={code} message={message} isExpected={isExpected} />
        ))}
      </section>
    );
  }
  const [occurrence] = problem.occurrences;
  const { reason, state } = occurrence;
  const badge = state === 'warning' ? 'up_to_date' : state;
  return (
    <section>
      <h2>
        <StatusBadge badge={badge}>{capitalize(stateText(badge))}</StatusBadge>{' '}
        <CausingChange occurrence={occurrence} />
      </h2>
      <pre class="output">{displayOutput(reason.message)}</pre>
      <NextSteps cause={problem} />
    </section>
  );
}
