import { allOccurrences } from '../../../fleet/index.ts';
import { stateText } from '../../../proto/index.ts';
import { displayOutput } from '../../api/bytes.ts';
import { fileBadge, isOffline } from '../../model/host.ts';
import { isPattern } from '../../model/paths.ts';
import { findingsOf } from '../../model/problems.ts';
import { linkTo } from '../../route.ts';
import { findings, hosts } from '../../state.ts';
import { StatusBadge } from '../badge.tsx';
import { HiddenFiles } from '../hidden.tsx';
import { Hooks } from './hook-list.tsx';
import { Problems } from './problems.tsx';

/** More files would make the page slow. */
const MAX_FILES = 2_000;

/** One host: its problems and its files. */
export function HostPage({ name }: { readonly name: string }) {
  const view = hosts.value.find(({ host }) => host.name === name);
  if (view === undefined) return <h1>There is no host named {name}</h1>;
  const { host, badges, details, resources } = view;
  const hostProblems = findings.value.problems.filter((problem) =>
    allOccurrences(problem).some((one) => one.host === name),
  );
  const { summary, presence } = host;
  // Only the serving host names the items of a for_each.
  const own = view.status && [...view.listed].sort();
  const files = [...new Set([...badges.keys(), ...(own ?? view.files)])].filter(
    (file) => !own || !isPattern(file),
  );
  const pending = details?.list.filter(({ state }) => state === 'pending');
  const reasons = new Map(pending?.map(({ dest, reason }) => [dest, reason.message]));
  const facts = summary && [
    `${summary.files} ${summary.files === 1 ? 'file' : 'files'}`,
    summary.version && `confetd ${summary.version}`,
    summary.digest && `configuration ${summary.digest}`,
    view.isUnknown ? 'state unknown' : presence === 'stopped' && 'stopped',
  ];
  return (
    <>
      <section>
        <p class="muted">
          <a href="#hosts">Hosts</a>
        </p>
        <h1>{name}</h1>
        <p class="muted">
          {displayOutput(
            facts?.filter((fact) => fact).join(', ') ?? 'The host has no report that this page can read.',
          )}
        </p>
        <HiddenFiles view={view} />
      </section>
      <Problems
        problems={hostProblems}
        offline={isOffline(view) ? [view] : []}
        warnings={findingsOf(view.problems, [view]).warnings}
      />
      <section>
        <h2>Files</h2>
        <ul class="list">
          {files.slice(0, MAX_FILES).map((file) => {
            const badge = fileBadge(view, file);
            return (
              <li key={file}>
                {isPattern(file) ? (
                  <code title="One file for each item of a for_each">{file}</code>
                ) : (
                  <a {...linkTo({ view: 'file', host: name, dest: file })}>
                    <code>{file}</code>
                  </a>
                )}
                <StatusBadge badge={badge}>{reasons.get(file) ?? stateText(badge)}</StatusBadge>
              </li>
            );
          })}
          {(files.length > MAX_FILES || (!own && resources?.truncated)) && <li class="muted">and more</li>}
        </ul>
      </section>
      <Hooks views={[view]} />
    </>
  );
}
