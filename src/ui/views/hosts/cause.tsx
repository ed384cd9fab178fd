import type { ChangeSummary } from '../../../fleet/index.js';
import { encoded } from '../../model/bytes.js';
import { changes } from '../../state.js';
import { KeyLink } from '../key-link.js';
import { Author, Time } from '../time.js';

/** When and by which change something was caused. */
export function Cause({ cause }: { readonly cause: ChangeSummary }) {
  const at = cause.at || recent(cause)?.at;
  return (
    <small>
      {at !== undefined && (
        <>
          <Time at={at} relative />,{' '}
        </>
      )}
      <AfterChange cause={cause} />
    </small>
  );
}

/** Names the change, its author and its key. */
export function AfterChange({ cause }: { readonly cause: Omit<ChangeSummary, 'at'> }) {
  const author = cause.author || recent(cause)?.author || '';
  const link = <KeyLink name={encoded(cause.key)} />;
  if (author.endsWith('(lease ended)')) return <>after the lease of {link} ended</>;
  if (author === '' || author.startsWith('anonymous ')) return <>after a change of {link}</>;
  return (
    <>
      after <Author name={author} /> changed {link}
    </>
  );
}

/** A host that reads the keys of a remote store doesn't know who has changed them, and when. */
function recent({ revision }: Pick<ChangeSummary, 'revision'>) {
  return changes.value?.find((change) => change.revision === revision);
}
