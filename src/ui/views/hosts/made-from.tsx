import type { ComponentChild } from 'preact';
import type { FileDetails } from '../../api/files.js';
import { changesOf, number } from '../../api/messages.js';
import { encoded, inLine } from '../../model/bytes.js';
import { KeyLink } from '../key-link.js';
import { useLoaded } from '../loaded.js';
import { Time } from '../time.js';

/** The keys of a file, each with its last change, its template, and where it is declared. */
export function MadeFrom({ details }: { readonly details: FileDetails }) {
  const { keys, globs, directories, others, template_files: templates = [], file = '', line = 0 } = details;
  const causes = (details.cause?.keys ?? []).map(({ key }) => key);
  const hasFailed = details.status?.state === 'failed';
  const unlessCause = (name: string, note: ComponentChild) =>
    hasFailed && causes.includes(name) ? <span class="bad">this change</span> : note;
  const lists = [keys, globs, directories, others];
  const more = lists.reduce((sum, some) => sum + number(some?.count) - (some?.list?.length ?? 0), 0);
  return (
    <section>
      <h2>Made from</h2>
      <ul class="list">
        {keys?.list?.map(({ key = '', exists }) => (
          <li key={key}>
            <KeyLink name={encoded(key)} />
            {unlessCause(
              key,
              exists ? <LastChange key={causes.join()} name={key} /> : <small>doesn’t exist</small>,
            )}
          </li>
        ))}
        {globs?.list?.map(({ glob = '', matches, revision }) => (
          <li key={glob}>
            <code>{inLine(encoded(glob))}</code>
            {unlessCause(glob, <small>{counted(matches, 'key') + newest(number(revision))}</small>)}
          </li>
        ))}
        {directories?.list?.map(({ directory = '', names }) => (
          <li key={directory}>
            <code>{inLine(encoded(directory))}</code>
            {unlessCause(directory, <small>{counted(names, 'name')}</small>)}
          </li>
        ))}
        {others?.list?.map(({ kind = '', name = '', state }) => (
          <li key={kind + name}>
            <span>{`${kind.replace('-exists', '')} ${name}`}</span>
            <small>{state}</small>
          </li>
        ))}
        {more > 0 && <li class="soft">and {more.toLocaleString('en')} more: see confetctl render why</li>}
        {templates.map((template, at) => (
          <li key={template}>
            <span>{at === 0 ? 'Template' : 'Included'}</span>
            <code>{template}</code>
          </li>
        ))}
        <li>
          <span>Declared in</span>
          <code>{`${file}:${line}`}</code>
        </li>
      </ul>
    </section>
  );
}

function counted(count: string | undefined, what: string): string {
  return `${number(count).toLocaleString('en')} ${what}${number(count) === 1 ? '' : 's'}`;
}

function newest(revision: number): string {
  return revision > 0 ? `, revision ${revision.toLocaleString('en')}` : '';
}

function LastChange({ name }: { readonly name: string }) {
  const { value } = useLoaded(() => changesOf({ key: encoded(name), end: '' }, 1), []);
  const [change] = value?.changes ?? [];
  if (change?.at === undefined) return null;
  return (
    <small title={change.author}>
      <Time at={change.at} />
    </small>
  );
}
