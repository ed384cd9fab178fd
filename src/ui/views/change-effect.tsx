import { fails } from '../../grading/index.ts';
import { stateName } from '../../proto/index.ts';
import { decodeUtf8, displayOutput } from '../api/bytes.ts';
import { fetchChangedFiles } from '../changed-files.ts';
import { hostsThatSkip } from '../model/host.ts';
import { changePropagation, describeFinding, describePropagation } from '../model/propagation.ts';
import { formatList } from '../model/text.ts';
import { MAX_TXN_KEYS, type Transaction } from '../model/transactions.ts';
import { hosts, localStatus, servingHost } from '../state.ts';
import { useAsync } from './hooks.ts';

/** A host renders every item of a `for_each` to answer, so one with more files is only asked after a click on Diff. */
const MAX_HOST_FILES = 200;
/** In a busy store, a row leaves the list before the host is asked about it. */
const ASK_DELAY_MS = 1_200;

interface ChangeEffectProps {
  readonly changes: Transaction;
  /** The serving host's files that may read the keys. */
  readonly candidates: readonly string[];
}

/** Says what the newest change of some keys has done to the files, as far as that is known. */
export function ChangeEffect({ changes, candidates }: ChangeEffectProps) {
  const [{ revision }] = changes;
  const keys = changes.map(({ key }) => key);
  const { resources = [], hidden = 0 } = localStatus.value ?? {};
  // A failure that no key has caused may be an error in conf.d, which would hide the file from the host's answer.
  const mayBeHidden = resources.some(
    ({ dest, status, cause }) => stateName(status) === 'failed' && !cause && candidates.includes(dest),
  );
  const asks =
    !mayBeHidden &&
    candidates.length > 0 &&
    resources.length <= MAX_HOST_FILES &&
    keys.length <= MAX_TXN_KEYS &&
    !document.hidden;
  const { value: changed } = useAsync(
    async (signal) => (asks ? await fetchChangedFiles(keys, revision, signal) : undefined),
    [asks, revision],
    ASK_DELAY_MS,
  );
  const files = changed ?? [];
  const propagation = changePropagation({ keys, revision }, files, hosts.value);
  const skipping = [...new Set(keys.flatMap((key) => hostsThatSkip(hosts.value, decodeUtf8(key) ?? '')))];
  const on = (names: readonly string[]) => (hosts.value.length > 1 ? ` on ${formatList(names)}` : '');
  if (propagation.failed.length > 0) return <span class="failed">failed{on(propagation.failed)}</span>;
  if (skipping.length > 0) return <span class="warning">a value is skipped{on(skipping)}</span>;
  const reach = displayOutput(describePropagation(propagation, files));
  const [finding] = propagation.findings;
  if (finding !== undefined) {
    const text = describeFinding(finding);
    const names = propagation.findings.filter((one) => describeFinding(one) === text).map(({ host }) => host);
    return (
      <span class={fails(finding, 'change') ? 'failed' : 'warning'}>
        {reach && `${reach}; `}
        {displayOutput(text)}
        {on([...new Set(names)])}
      </span>
    );
  }
  if (hidden > 0 && (candidates.length === 0 || changed?.length === 0))
    return <span class="muted">unknown: files are hidden</span>;
  if (changed?.length === 0) return <span class="muted">changed no file{on([servingHost.value])}</span>;
  return <span title={files.slice(0, 20).join('\n')}>{reach}</span>;
}
