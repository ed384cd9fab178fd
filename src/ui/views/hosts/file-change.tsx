import { displayOutput } from '../../api/bytes.ts';
import { toNumber } from '../../api/gateway.ts';
import { type FileDetails, toState } from '../../api/render.ts';
import { parseUnifiedDiff } from '../../model/diff.ts';
import { Diff } from '../diff.tsx';
import { privateTextNote } from '../hidden.tsx';
import { SENSITIVE_DIFF_NOTE } from '../keys/preview.tsx';
import { MaskedDiff } from '../masked.tsx';

const TITLES: Readonly<Record<string, string>> = {
  APPLIED: 'Applied change',
  REJECTED: 'Rejected change',
  WAITING: 'Waiting change',
};

/** A file's newest change, titled by what has become of it. */
export function FileChange({ details }: { readonly details: FileDetails }) {
  const { diff = '', diff_outcome: outcome = '', subtrees, render_problem: problem } = details;
  if (problem !== undefined)
    return (
      <section>
        <h2>After Resume, the file will fail</h2>
        <pre class="output">{displayOutput(problem.message ?? '')}</pre>
      </section>
    );
  const title = TITLES[outcome];
  if (title === undefined) return <p class="muted">{whyNoChange(details)}</p>;
  const revision = toNumber(details.diff_revision);
  return (
    <section>
      <h2>
        {title} {revision > 0 && <small>revision {revision.toLocaleString('en')}</small>}
      </h2>
      {details.overwrites_edit && <p class="warning">Resume overwrites an edit by hand.</p>}
      {diff === '' ? (
        <p class="muted">{whyNoDiff(details)}</p>
      ) : (
        <MaskedDiff subtrees={subtrees}>
          <Diff lines={parseUnifiedDiff(diff)} label={title} />
        </MaskedDiff>
      )}
    </section>
  );
}

function whyNoChange({ status: { status } = {} }: FileDetails): string {
  if ([status?.reason, ...(status?.warnings ?? [])].some((reason) => reason?.code === 'Modified'))
    return 'There is no diff of this edit.';
  if (toState(status) === 'up_to_date') return "The file hasn't changed since confetd was started.";
  return status?.is_pause_idle ? 'No change is waiting.' : 'There is no new version of the file to show.';
}

function whyNoDiff({ sensitive, diff_is_private: isPrivate }: FileDetails): string {
  if (sensitive) return SENSITIVE_DIFF_NOTE;
  return isPrivate
    ? privateTextNote()
    : "There is no diff: the change is too long, isn't text, or is only of the mode or the owner.";
}
