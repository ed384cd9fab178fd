import { useSignal } from '@preact/signals';
import { shellOperand } from '../../../lib/text/index.js';
import { inKeyRanges } from '../../../render/backends/index.js';
import { type FileDetails, fileDetails } from '../../api/files.js';
import { number } from '../../api/messages.js';
import { decoded, shownOutput } from '../../model/bytes.js';
import { linesOf } from '../../model/diff.js';
import type { HostView } from '../../model/host.js';
import { WORDS } from '../../model/marks.js';
import { capital } from '../../model/problems.js';
import { linkTo } from '../../route.js';
import { changes, hosts, isServingHost, problems } from '../../state.js';
import { Diff } from '../diff.js';
import { PRIVATE, SENSITIVE } from '../keys/effect.js';
import { useLoaded } from '../loaded.js';
import { Marked, Sign } from '../mark.js';
import { MaskedDiff } from '../masked.js';
import { Time } from '../time.js';
import { Cause } from './cause.js';
import { Commands } from './commands.js';
import { MadeFrom } from './made-from.js';
import { Passes } from './passes.js';
import { Remedy } from './remedy.js';

interface FileProps {
  /** The host's name. */
  readonly name: string;
  readonly dest: string;
}

/** One file on one host: its state, its last change, what it is made from, and its history. */
export function File({ name, dest }: FileProps) {
  const view = hosts.value.find(({ host }) => host.name === name);
  if (view === undefined) return <h1>No host is called {name}</h1>;
  return (
    <>
      <section>
        <p class="soft">
          <a href="#hosts">Hosts</a> › <a {...linkTo({ view: 'host', host: name })}>{name}</a>
        </p>
        <h1>
          {dest} on {name}
        </h1>
        <Others name={name} dest={dest} />
      </section>
      {!view.host.isAlive ? (
        <p>{name} has stopped reporting, so nobody knows what this file is now.</p>
      ) : isServingHost(name) ? (
        <Details view={view} dest={dest} />
      ) : (
        <Reported view={view} dest={dest} />
      )}
    </>
  );
}

/** More hosts would hide the rest of the page. */
const MAX_HOSTS = 16;

/** The same file on other hosts, those with a problem first. */
function Others({ name, dest }: FileProps) {
  const all = hosts.value
    .filter(({ host, marks }) => host.files.includes(dest) || marks.has(dest))
    .map(
      ({ host, marks }) =>
        ({ host: host.name, mark: host.isAlive ? (marks.get(dest) ?? 'ok') : 'gone' }) as const,
    );
  if (all.length < 2) return null;
  const chosen = new Set(
    all
      .toSorted((a, b) => urgency(a) - urgency(b))
      .slice(0, MAX_HOSTS)
      .map(({ host }) => host),
  );
  function urgency({ host, mark }: (typeof all)[number]): number {
    return host === name ? 0 : mark === 'ok' ? 2 : 1;
  }
  return (
    <nav class="hosts" aria-label="The same file on other hosts">
      {all
        .filter(({ host }) => chosen.has(host))
        .map(({ host, mark }) => (
          <a
            key={host}
            {...linkTo({ view: 'file', host, dest })}
            class={`mark ${mark}`}
            aria-current={host === name ? 'page' : undefined}
          >
            <Sign mark={mark} />
            {host}
            <span class="vh">{WORDS[mark]}</span>
          </a>
        ))}
      {all.length > MAX_HOSTS && <span class="soft">and {all.length - MAX_HOSTS} more</span>}
    </nav>
  );
}

interface HostFileProps {
  readonly view: HostView;
  readonly dest: string;
}

/** A file of another host: what that host has reported, and the command that tells the rest. */
function Reported({ view: { host, marks }, dest }: HostFileProps) {
  const { name, report, files } = host;
  // A report has room for only so many files, so one that it doesn't mention may not be in sync.
  const isComplete =
    report !== undefined && report.troubled + report.pending <= report.files.length + report.waiting.length;
  const isKnown = marks.has(dest) || (isComplete && files.includes(dest));
  const waiting = report?.waiting.find((file) => file.dest === dest)?.reason;
  return (
    <div class="cols">
      <div>
        {isKnown ? (
          <State name={name} dest={dest} waiting={waiting} />
        ) : (
          <p>The report of {name} doesn’t say what state this file is in.</p>
        )}
      </div>
      <aside>
        <section>
          <h2>Details</h2>
          <p>Only {name} knows which keys and templates the file is made from, and its history.</p>
          <Commands purpose="Run" hosts={[name]} commands={[`confetctl render why ${shellOperand(dest)}`]} />
        </section>
      </aside>
    </div>
  );
}

/** A file of the serving host, which is asked about it. */
function Details({ view, dest }: HostFileProps) {
  const { name, report } = view.host;
  const attempts = useSignal(0);
  // Asked again when the host has done something, not for each revision.
  const newest =
    changes.value?.find(({ key }) => inKeyRanges(report?.subtrees ?? [], decoded(key) ?? ''))?.revision ?? 0;
  const hasApplied = (report?.revision ?? 0) >= newest;
  const trouble = JSON.stringify(report?.files.find((file) => file.dest === dest));
  const waiting = report?.waiting.find((file) => file.dest === dest)?.reason;
  const inputs = [newest, hasApplied, trouble, waiting, attempts.value];
  const { value: details, failure } = useLoaded(() => fileDetails(dest), inputs);
  const again = () => {
    attempts.value++;
  };
  return (
    <div class="cols">
      <div>
        <State name={name} dest={dest} details={details} waiting={waiting} again={again} />
        {failure !== '' && (
          <p class="note" role="alert">
            No details: {failure}{' '}
            <button type="button" class="text" onClick={again}>
              Ask again
            </button>
          </p>
        )}
        {details === undefined && failure === '' && <p class="soft">Asking {name} …</p>}
        {details !== undefined && <LastChange details={details} />}
      </div>
      {details !== undefined && (
        <aside>
          <MadeFrom details={details} />
          <Passes name={name} list={details.passes ?? []} />
        </aside>
      )}
    </div>
  );
}

interface StateProps extends FileProps {
  readonly details?: FileDetails | undefined;
  /** Why the file waits, if its host has reported that. */
  readonly waiting: string | undefined;
  readonly again?: () => void;
}

function State({ name, dest, details, waiting, again }: StateProps) {
  const problem = problems.value.find((one) => one.hosts.includes(name) && one.dests.includes(dest));
  const { state, pending, applied_revision: revision, service } = details?.status ?? {};
  if (problem === undefined) {
    const mark = waiting !== undefined || state === 'pending' ? 'wait' : 'ok';
    return (
      <section>
        <h2>
          <Marked mark={mark}>{mark === 'ok' ? 'In sync' : 'Waiting'}</Marked>{' '}
          {details !== undefined && <small>revision {number(revision).toLocaleString('en')}</small>}
        </h2>
        {waiting !== undefined && <p>{capital(waiting)}</p>}
        {waiting === undefined && pending && <p>To do: {pending}</p>}
      </section>
    );
  }
  const { mark, step, output, cause } = problem;
  const said = service?.output ?? '';
  const [last] = details?.passes ?? [];
  return (
    <section>
      <h2>
        <Marked mark={mark}>{capital(WORDS[mark])}</Marked>{' '}
        {cause !== undefined ? (
          <Cause cause={cause} />
        ) : (
          last !== undefined && (
            <small>
              <Time at={number(last.at)} relative />
            </small>
          )
        )}
      </h2>
      <pre class="out">
        {step !== '' && <i>{`${step}\n`}</i>}
        {shownOutput(output)}
      </pre>
      {said !== '' && !output.includes(said) && (
        <>
          <p class="soft">{service?.name} has written:</p>
          <pre class="out">{shownOutput(said)}</pre>
        </>
      )}
      <Remedy problem={problem} of={{ dests: [dest], hosts: [name] }} done={again} />
    </section>
  );
}

function LastChange({ details }: { readonly details: FileDetails }) {
  const { diff = '', diff_is_private: isDiffPrivate, sensitive, subtrees, status, passes = [] } = details;
  const isRefused = status?.state === 'failed' || status?.state === 'held';
  const title = isRefused ? 'What the change would do' : 'The last change';
  const written = passes.find(({ outcome }) => outcome === 'written');
  return (
    <section>
      <h2>
        {title}{' '}
        {!isRefused && written !== undefined && (
          <small>revision {number(written.revision).toLocaleString('en')}</small>
        )}
      </h2>
      {diff !== '' ? (
        <MaskedDiff subtrees={subtrees}>
          <Diff lines={linesOf(diff)} label={title} />
        </MaskedDiff>
      ) : (
        <p class="soft">
          {sensitive
            ? SENSITIVE
            : isDiffPrivate
              ? PRIVATE
              : 'There was none since the host’s confetd was started, or it is too long.'}
        </p>
      )}
    </section>
  );
}
