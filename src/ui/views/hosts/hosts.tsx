import { ALL_KEYS, isInRange, type KeyRange, RESERVED } from '../../../lib/index.js';
import { withoutExplained } from '../../model/problems.js';
import { changes, cluster, heading, hosts, problems, session } from '../../state.js';
import { Changes } from '../changes.js';
import { Grid } from './grid.js';
import { Problems } from './problems.js';

/** The first view: what is wrong, all files on all hosts, and what has changed. */
export function Hosts() {
  const { value: views } = hosts;
  const hasFiles = views.some(({ host }) => (host.report?.total ?? 0) > 0);
  const sees = (keys: KeyRange) =>
    session.value?.rights.readable.some((range) => isInRange(keys, range)) === true;
  if (!hasFiles && problems.value.length === 0 && sees(ALL_KEYS)) return <FirstSteps />;
  return (
    <>
      <section>
        <h1>
          {hasFiles || problems.value.length > 0
            ? heading.value
            : 'No file is made from the keys that you may read'}
        </h1>
        {!sees(RESERVED) && (cluster.value?.members.length ?? 0) > 1 && (
          <p class="soft">
            You see only the files of {cluster.value?.name}. All hosts are shown to users with the permission{' '}
            <code>read {RESERVED.key} --prefix</code>.
          </p>
        )}
        <Problems
          problems={withoutExplained(problems.value)}
          silent={views.filter(({ host }) => !host.isAlive)}
        />
      </section>
      {hasFiles && <Grid hosts={views} />}
      {changes.value !== undefined && changes.value.length > 0 && <Changes list={changes.value} />}
    </>
  );
}

function FirstSteps() {
  return (
    <section>
      <h1>No files yet</h1>
      <p class="soft">
        A file is made from a template and from keys. Three steps on this host, and the first one appears
        here.
      </p>
      <ol class="steps">
        <li>
          <h2>Say which file, in conf.d/motd.toml</h2>
          <pre class="out">{'[template]\nsrc = "motd.hbs"\ndest = "/etc/motd"\nkeys = ["/motd"]'}</pre>
          <p class="soft">
            conf.d and templates are in /etc/confetd, or in the directory named by --confdir.
          </p>
        </li>
        <li>
          <h2>Write its template, templates/motd.hbs</h2>
          <pre class="out">{'Welcome. {{getv "/motd"}}'}</pre>
        </li>
        <li>
          <h2>Set the key</h2>
          <pre class="out">{"confetctl put --wait /motd 'Be kind to this host.'"}</pre>
          <p class="soft">It returns as soon as the file is in place.</p>
        </li>
      </ol>
    </section>
  );
}
