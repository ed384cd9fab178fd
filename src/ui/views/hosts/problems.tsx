import { ALIVE_PREFIX } from '../../../fleet/index.js';
import { shellOperand } from '../../../lib/text/index.js';
import { fileDetails } from '../../api/files.js';
import { changesOf } from '../../api/messages.js';
import { encoded, shownOutput } from '../../model/bytes.js';
import { linesOf, reversed } from '../../model/diff.js';
import type { HostView } from '../../model/host.js';
import { few, happened, type Problem } from '../../model/problems.js';
import { linkTo } from '../../route.js';
import { isServingHost } from '../../state.js';
import { Diff } from '../diff.js';
import { useLoaded } from '../loaded.js';
import { Sign } from '../mark.js';
import { MaskedDiff } from '../masked.js';
import { Time } from '../time.js';
import { Cause } from './cause.js';
import { Remedy } from './remedy.js';

/** More would hide what comes after them. */
const MAX_SHOWN = 10;

interface ProblemsProps {
  readonly problems: readonly Problem[];
  readonly silent: readonly HostView[];
}

export function Problems({ problems, silent }: ProblemsProps) {
  const rest = problems.length - MAX_SHOWN;
  if (problems.length + silent.length === 0) return null;
  return (
    <div class="problems">
      {problems.slice(0, MAX_SHOWN).map((problem) => (
        <One key={JSON.stringify([problem.dests, problem.hosts, problem.output])} problem={problem} />
      ))}
      {rest > 0 && <p class="value soft">and {rest} more: see each host below</p>}
      {silent.length > 0 && <Silent views={silent} />}
    </div>
  );
}

function One({ problem }: { readonly problem: Problem }) {
  const { mark, dests, hosts: names, step, output, cause } = problem;
  const [dest] = dests;
  const [host] = names;
  const file =
    dest !== undefined && host !== undefined && dests.length * names.length === 1
      ? { host, dest }
      : undefined;
  return (
    <article class="problem">
      <h3>
        <Sign mark={mark} colored />
        <span>
          {file === undefined ? (
            dests.length > 1 ? (
              `${dests.length} files`
            ) : (
              (dest ?? 'The configuration has an error')
            )
          ) : (
            <a {...linkTo({ view: 'file', ...file })}>{dest}</a>
          )}
          {dest !== undefined && ` ${happened(mark, dests.length)}`} on <Hosts names={names} />{' '}
          {cause !== undefined && <Cause cause={cause} />}
        </span>
      </h3>
      <div>
        {mark === 'hand' && file !== undefined && isServingHost(file.host) ? (
          <Edit {...file} reason={output} />
        ) : (
          <pre class="out">
            {step !== '' && <i>{`${step}\n`}</i>}
            {shownOutput(output)}
          </pre>
        )}
        {dests.length > 1 && (
          <details class="value">
            <summary>The {dests.length} files</summary>
            <p class="out">{dests.join('\n')}</p>
          </details>
        )}
      </div>
      <div class="do">
        <Remedy problem={problem} />
      </div>
    </article>
  );
}

/** What somebody has changed by hand in a file of the serving host; the reported reason if there is no diff. */
function Edit({ host, dest, reason }: { readonly [Name in 'host' | 'dest' | 'reason']: string }) {
  const { value: details, failure } = useLoaded(() => fileDetails(dest, 0), [reason]);
  if (details === undefined && failure === '') return <p class="soft">Asking {host} …</p>;
  if (details?.status?.state !== 'held' || !details.diff) return <pre class="out">{shownOutput(reason)}</pre>;
  return (
    <MaskedDiff subtrees={details.subtrees}>
      <Diff label="The edit" lines={reversed(linesOf(details.diff))} />
    </MaskedDiff>
  );
}

function Hosts({ names }: { readonly names: readonly string[] }) {
  const [host] = names;
  if (names.length !== 1 || host === undefined) return few(names);
  return <a {...linkTo({ view: 'host', host })}>{host}</a>;
}

function Silent({ views }: { readonly views: readonly HostView[] }) {
  const names = views.map(({ host }) => host.name);
  const [one] = views;
  const report = views.length === 1 ? one?.host.report : undefined;
  // The lease of its sign of life has ended then.
  const { value } = useLoaded(
    () => changesOf({ key: encoded(ALIVE_PREFIX + names[0]), end: '' }, 1),
    [names[0]],
  );
  const since = value?.changes[0]?.at;
  return (
    <article class="problem">
      <h3>
        <Sign mark="gone" colored />
        <span>
          <Hosts names={names} /> {names.length === 1 ? 'has' : 'have'} stopped reporting{' '}
          {names.length === 1 && since !== undefined && (
            <small>
              <Time at={since} relative />
            </small>
          )}
        </span>
      </h3>
      <p>
        {report === undefined
          ? 'What their files are now isn’t known.'
          : `At its last report, at revision ${report.revision.toLocaleString('en')}, it had ${report.total - report.troubled - report.pending} of ${report.total} ${report.total === 1 ? 'file' : 'files'} in sync.`}
      </p>
      <div class="do">
        <p>
          See whether the {names.length === 1 ? 'host and its' : 'hosts and their'} confetd run. To remove a
          host that no longer exists, run confetctl fleet forget{' '}
          {names.length === 1 ? shellOperand(names[0] ?? '') : 'HOST'}.
        </p>
      </div>
    </article>
  );
}
