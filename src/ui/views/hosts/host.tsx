import { revisionOf } from '../../model/host.js';
import { WORDS, worst } from '../../model/marks.js';
import { linkTo } from '../../route.js';
import { changes, hosts, problems } from '../../state.js';
import { Marked } from '../mark.js';
import { Problems } from './problems.js';

/** One host: its problems and its files. */
export function Host({ name }: { readonly name: string }) {
  const view = hosts.value.find(({ host }) => host.name === name);
  if (view === undefined) return <h1>No host is called {name}</h1>;
  const { host, marks } = view;
  const own = problems.value.filter((problem) => problem.hosts.includes(name));
  const files = [...new Set([...marks.keys(), ...host.files])];
  const missing = (host.report?.total ?? files.length) - files.length;
  const reasons = new Map(host.report?.waiting.map(({ dest, reason }) => [dest, reason]));
  const state = host.isAlive ? worst(marks.values()) : 'gone';
  return (
    <>
      <section>
        <p class="soft">
          <a href="#hosts">Hosts</a>
        </p>
        <h1>{name}</h1>
        <p class="soft">
          {host.report === undefined
            ? 'Its report is in the format of a newer version.'
            : `${host.report.total} ${host.report.total === 1 ? 'file' : 'files'}, revision ${revisionOf(view, changes.value ?? []).toLocaleString('en')}`}
        </p>
        <Problems problems={own} silent={state === 'gone' ? [view] : []} />
      </section>
      <section>
        <h2>Its files</h2>
        <ul class="list">
          {files.map((file) => {
            const mark = marks.get(file) ?? 'ok';
            return (
              <li key={file}>
                <a {...linkTo({ view: 'file', host: name, dest: file })}>
                  <code>{file}</code>
                </a>
                <Marked mark={mark}>{reasons.get(file) ?? WORDS[mark]}</Marked>
              </li>
            );
          })}
          {missing > 0 && <li class="soft">and {missing} more</li>}
        </ul>
      </section>
    </>
  );
}
