import type { ComponentChild } from 'preact';
import { TEMPLATES_DIRECTORY } from '../../../lib/index.ts';
import { authorText } from '../../../lib/text/index.ts';
import { displayLine, encodeUtf8 } from '../../api/bytes.ts';
import { toNumber } from '../../api/gateway.ts';
import { fetchHistory } from '../../api/history.ts';
import { type FileDetails, toState } from '../../api/render.ts';
import { changes } from '../../state.ts';
import { useAsync } from '../hooks.ts';
import { KeyLink } from '../key-link.tsx';
import { Time } from '../time.tsx';

/** The inputs of a file: its keys, lookups and templates, and the resource that declares it. */
export function FileDependencies({ details }: { readonly details: FileDetails }) {
  const { keys, globs, directories, others, template_files: templates = [], file = '', line = 0 } = details;
  const causes = (details.cause?.keys ?? []).map(({ key }) => key);
  const hasFailed = toState(details.status?.status) === 'failed';
  const noteUnlessCause = (name: string, note: ComponentChild) =>
    hasFailed && causes.includes(name) ? <span class="failed">this change</span> : note;
  const groups = [keys, globs, directories, others];
  const unlistedCount = groups.reduce(
    (sum, group) => sum + toNumber(group?.count) - (group?.list?.length ?? 0),
    0,
  );
  return (
    <section>
      <h2>Dependencies</h2>
      <ul class="list">
        {keys?.list?.map(({ key = '', exists, revision }) => (
          <li key={key}>
            <KeyLink name={encodeUtf8(key)} />
            {noteUnlessCause(
              key,
              exists ? (
                <LastChangeTime name={key} revision={toNumber(revision)} />
              ) : (
                <small>doesn't exist</small>
              ),
            )}
          </li>
        ))}
        {globs?.list?.map(({ glob = '', matches, revision }) => (
          <li key={glob}>
            <code>{displayLine(encodeUtf8(glob))}</code>
            {noteUnlessCause(
              glob,
              <small>{formatCount(matches, 'key') + revisionSuffix(toNumber(revision))}</small>,
            )}
          </li>
        ))}
        {directories?.list?.map(({ directory = '', names }) => (
          <li key={directory}>
            <code>{displayLine(encodeUtf8(directory))}</code>
            {noteUnlessCause(directory, <small>{formatCount(names, 'name')}</small>)}
          </li>
        ))}
        {others?.list?.map(({ kind = '', name = '', state }) => (
          <li key={kind + name}>
            <span>{`${kind.replace('-exists', '')} ${name}`}</span>
            <small>{state}</small>
          </li>
        ))}
        {unlistedCount > 0 && (
          <li class="muted">and {unlistedCount.toLocaleString('en')} more: see confetctl why</li>
        )}
        {templates.map((template, index) => (
          <li key={template}>
            <span>{index === 0 ? 'Template' : 'Included'}</span>
            {template.startsWith(TEMPLATES_DIRECTORY) ? (
              <KeyLink name={encodeUtf8(template)} />
            ) : (
              <code>{template}</code>
            )}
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

function formatCount(count: string | undefined, noun: string): string {
  return `${toNumber(count).toLocaleString('en')} ${noun}${toNumber(count) === 1 ? '' : 's'}`;
}

function revisionSuffix(revision: number): string {
  return revision > 0 ? `, revision ${revision.toLocaleString('en')}` : '';
}

function LastChangeTime({ name, revision }: { readonly name: string; readonly revision: number }) {
  const key = encodeUtf8(name);
  // The details may have been fetched before the renderer saw the change.
  const newest = changes.value?.find((change) => change.key === key)?.revision;
  const { value } = useAsync(() => fetchHistory({ key, end: '' }, 1), [revision, newest]);
  const [change] = value?.changes ?? [];
  if (change?.at === undefined) return null;
  return (
    <small title={change.author && authorText(change.author)}>
      <Time at={change.at} />
    </small>
  );
}
