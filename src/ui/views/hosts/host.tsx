import { stateText } from '../../../proto/index.js';
import { mostSevere } from '../../model/badges.js';
import { linkTo } from '../../route.js';
import { hosts, problems } from '../../state.js';
import { StatusBadge } from '../badge.js';
import { Hooks } from './hook-list.js';
import { Problems, Warnings } from './problems.js';

/** One host: its problems and its files. */
export function HostPage({ name }: { readonly name: string }) {
  const view = hosts.value.find(({ host }) => host.name === name);
  if (view === undefined) return <h1>There is no host named {name}</h1>;
  const { host, badges } = view;
  const hostProblems = problems.value.filter((problem) => problem.hosts.includes(name));
  const files = [...new Set([...badges.keys(), ...host.files])];
  const unlistedCount = (host.report?.total ?? files.length) - files.length;
  const reasons = new Map(host.report?.waiting.map(({ dest, reason }) => [dest, reason.message]));
  const state = host.isAlive ? mostSevere(badges.values()) : 'offline';
  return (
    <>
      <section>
        <p class="muted">
          <a href="#hosts">Hosts</a>
        </p>
        <h1>{name}</h1>
        <p class="muted">
          {host.report === undefined
            ? 'The host’s report has the format of a newer version of confetd.'
            : `${host.report.total} ${host.report.total === 1 ? 'file' : 'files'}`}
        </p>
        <Problems problems={hostProblems} offline={state === 'offline' ? [view] : []} />
        <Warnings views={[view]} />
      </section>
      <section>
        <h2>Files</h2>
        <ul class="list">
          {files.map((file) => {
            const badge = badges.get(file) ?? 'up_to_date';
            return (
              <li key={file}>
                <a {...linkTo({ view: 'file', host: name, dest: file })}>
                  <code>{file}</code>
                </a>
                <StatusBadge badge={badge}>{reasons.get(file) ?? stateText(badge)}</StatusBadge>
              </li>
            );
          })}
          {unlistedCount > 0 && <li class="muted">and {unlistedCount} more</li>}
        </ul>
      </section>
      <Hooks views={[view]} />
    </>
  );
}
