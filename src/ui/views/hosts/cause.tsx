import type { ChangeSummary, HostProblem } from '../../../fleet/index.ts';
import { authorName, authorText, type NamedAuthor } from '../../../lib/text/index.ts';
import { encodeUtf8 } from '../../api/bytes.ts';
import { changes } from '../../state.ts';
import { KeyLink } from '../key-link.tsx';
import { Time } from '../time.tsx';

/** Shows which change caused a problem, and when. A change that merely waits, as during a pause, isn't shown. */
export function CausingChange({
  occurrence: { state, reason, cause },
}: {
  readonly occurrence: HostProblem;
}) {
  const isAtFault = state === 'failed' || reason.steps?.some(({ command }) => command === 'rollback');
  if (cause === undefined || !isAtFault) return null;
  // The host says which change the problem began with. Once its key has another value, the present cause is unknown.
  const key = encodeUtf8(cause.key);
  if (changes.value?.some((change) => change.key === key && change.revision > cause.revision)) return null;
  const at = cause.at || findRecentChange(cause)?.at;
  return (
    <small>
      {at !== undefined && (
        <>
          <Time at={at} relative />,{' '}
        </>
      )}
      <ChangeAttribution cause={cause} />
    </small>
  );
}

/** Names the change, its author and its key. */
export function ChangeAttribution({ cause }: { readonly cause: Omit<ChangeSummary, 'at'> }) {
  const author = cause.author ?? findRecentChange(cause)?.author;
  const link = <KeyLink name={encodeUtf8(cause.key)} />;
  if (author?.isInternal && cause.deleted) return <>after the lease of {link} ended</>;
  if (author === undefined || isAnonymous(author)) return <>after a change of {link}</>;
  return (
    <>
      after <Author author={author} /> changed {link}
    </>
  );
}

function isAnonymous({ user, certificate, account, isInternal }: NamedAuthor): boolean {
  return user === '' && certificate === '' && account === undefined && !isInternal;
}

/**
 * A host that reads a remote store can't report the author and the time of a change, so the page looks them up itself.
 */
function findRecentChange({ revision }: Pick<ChangeSummary, 'revision'>) {
  return changes.value?.find((change) => change.revision === revision);
}

/** Shows an author such as "alice through m1" as "alice". The member rarely matters, so it is only in the tooltip. */
export function Author({ author }: { readonly author: NamedAuthor }) {
  return <span title={authorText(author)}>{authorName(author)}</span>;
}
