import { inKeyRanges } from '../../backends/index.ts';
import { isUnconfirmed, SHARED_SCOPE, scopeOfPath, scopePrefix } from '../../fleet/index.ts';
import { type ByteString, prefixEnd } from '../../lib/index.ts';
import type { ResourceStatus } from '../../proto/generated/render.ts';
import { fitsInWait, isProblem, stateName } from '../../proto/index.ts';
import { decodeUtf8, displayOutput } from '../api/bytes.ts';
import { askAboutChange } from '../api/controls.ts';
import { fetchChangedFiles } from '../changed-files.ts';
import { hostsThatSkip } from '../model/host.ts';
import { baseName, formatList } from '../model/text.ts';
import { MAX_TXN_KEYS, type Transaction } from '../model/transactions.ts';
import { hosts, isServingHost, knownHosts, localStatus, servingHost, session } from '../state.ts';
import { useAction, useAsync } from './hooks.ts';
import { showAnswers } from './hosts/answers.tsx';

/** A host renders every item of a `for_each` to answer, so one with more files is only asked after a click on Diff. */
const MAX_HOST_FILES = 200;
/** In a busy store, a row leaves the list before the host is asked about it. */
const ASK_DELAY_MS = 1_200;

/** The files or hooks whose `keys` include one of these keys. */
export function thatMayRead<One extends Pick<ResourceStatus, 'subtrees'>>(
  all: readonly One[] | undefined,
  keys: readonly ByteString[],
): readonly One[] {
  const names = namesOf(keys);
  return all?.filter(({ subtrees }) => names.some((name) => inKeyRanges(subtrees, name))) ?? [];
}

function namesOf(keys: readonly ByteString[]): readonly string[] {
  return keys.flatMap((key) => decodeUtf8(key) ?? []);
}

interface ChangeProps {
  readonly keys: readonly ByteString[];
  readonly revision: number;
}

/**
 * Says what the newest change of some keys has done, as far as a host has told. A report names the change that a failure
 * began with, but not those that have arrived, so the other hosts have to be asked.
 */
export function ChangeEffect({ changes }: { readonly changes: Transaction }) {
  const [{ revision }] = changes;
  const keys = changes.map(({ key }) => key);
  const failing = hosts.value.flatMap(({ host, isRunning, problems }) =>
    isRunning && problems.some(({ state, cause }) => state === 'failed' && cause?.revision === revision)
      ? host.name
      : [],
  );
  const skipping = [...new Set(namesOf(keys).flatMap((name) => hostsThatSkip(hosts.value, name)))];
  if (failing.length > 0) return <span class="failed">failed{on(failing)}</span>;
  if (skipping.length > 0) return <span class="warning">a value is skipped{on(skipping)}</span>;
  return (
    <>
      {localStatus.value && <OwnEffect keys={keys} revision={revision} />}
      <OtherHosts keys={keys} revision={revision} />
    </>
  );
}

function on(names: readonly string[]): string {
  return hosts.value.length > 1 ? ` on ${formatList(names)}` : '';
}

/** The files of the serving host that the change alters, and what is wrong with them, or with the hooks of its keys. */
function OwnEffect({ keys, revision }: ChangeProps) {
  const { resources = [], hooks, hidden = 0 } = localStatus.value ?? {};
  // A failure that no key has caused may be an error in conf.d, which would hide the file from the host's answer.
  const mayBeHidden = thatMayRead(resources, keys).some(
    ({ status, cause }) => stateName(status) === 'failed' && !cause,
  );
  const asks =
    !mayBeHidden && resources.length <= MAX_HOST_FILES && keys.length <= MAX_TXN_KEYS && !document.hidden;
  const { value: changed, isCurrent } = useAsync(
    async (signal) => (asks ? await fetchChangedFiles(keys, revision, signal) : undefined),
    [asks, revision],
    ASK_DELAY_MS,
  );
  if (!isCurrent) return <div class="muted">…</div>;
  const files = resources.filter(({ dest }) => changed?.includes(dest));
  const isBehind = ({ status }: Pick<ResourceStatus, 'status'>) => (status?.appliedRevision ?? 0) < revision;
  const behind = files.filter(isBehind).map(({ dest }) => dest);
  const [note] = [
    ...thatMayRead(hooks, keys).flatMap((hook) => {
      const state = stateName(hook.status);
      const isKept = isProblem(state) && isBehind(hook) && hook.wantedRevision >= revision;
      return isKept ? `hook ${hook.name} ${state === 'failed' ? 'has' : 'is'} ${state}` : [];
    }),
    ...files.flatMap(({ status }) => {
      const doubt = status?.warnings.find((one) => isUnconfirmed(one) && !one.isExpected);
      const isKept = isProblem(stateName(status)) && isBehind({ status });
      return (isKept ? status?.reason : doubt)?.summary ?? [];
    }),
  ];
  const where = on([servingHost.value]);
  const unknown = `unknown${where}${hidden > 0 ? ': files are hidden' : ''}`;
  const reach = behind.length > 0 ? `not yet in ${describeFiles(behind)}` : changed && describeFiles(changed);
  return (
    <div
      class={note ? 'warning' : changed?.length ? undefined : 'muted'}
      title={changed?.slice(0, 20).join('\n')}
    >
      {displayOutput([reach ? reach + where : unknown, ...(note ? [note] : [])].join('; '))}
    </div>
  );
}

function describeFiles(dests: readonly string[]): string {
  if (dests.length === 0) return 'changed no file';
  return dests.length === 1 ? baseName(dests[0] ?? '') : `${dests.length} files`;
}

/** Only a click asks, because the question is a write to the store, and makes a host retry what has failed. */
function OtherHosts({ keys, revision }: ChangeProps) {
  const names = namesOf(keys);
  const prefix = fitsInWait(names) && keys.length <= MAX_TXN_KEYS ? waitPrefix(names[0] ?? '') : undefined;
  const { isBusy, run } = useAction(() =>
    showAnswers(
      `The change of revision ${revision.toLocaleString('en')}`,
      askAboutChange(prefix ?? '', names, revision, knownHosts.value),
    ),
  );
  const others = hosts.value.flatMap(({ host }) => (isServingHost(host.name) ? [] : host.name));
  if (others.length === 0) return null;
  return (
    <div class="muted">
      unknown on {others.length > 2 ? `${others.length} hosts` : formatList(others)}{' '}
      {prefix !== undefined && (
        <button type="button" class="text" disabled={isBusy} onClick={() => run()}>
          Ask
        </button>
      )}
    </div>
  );
}

/** Where the user may ask the hosts to wait: in the shared scope, or in that of a role for one of the key's paths. */
function waitPrefix(key: string): string | undefined {
  const paths = [...key.matchAll(/\/|$/g)].flatMap(({ index }) => [
    key.slice(0, index),
    key.slice(0, index + 1),
  ]);
  return [SHARED_SCOPE, ...paths.map(scopeOfPath)]
    .map((scope) => scopePrefix('wait', scope))
    .find((prefix) => session.value?.access.allows('write', prefix, prefixEnd(prefix)));
}
