import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { DISCARDED_TEXT } from '../../../lib/text/index.js';
import { displayLine } from '../../api/bytes.js';
import { GRPC_CODE, RpcError } from '../../api/gateway.js';
import { compareAndSwap, type KeyValue, type KeyWrite } from '../../api/kv.js';
import { fetchCheck, fetchPreview, isRejectedPreview, type Preview } from '../../api/render.js';
import { connection, saves } from '../../state.js';
import { ErrorAlert } from '../controls.js';
import { errorMessage, useAction, useAsync } from '../hooks.js';
import { ShortValue } from '../masked.js';
import { ChangePreview, CheckSummary, useImpact } from './preview.js';

interface SaveFormProps {
  /** The pending writes, each with the version of the key that it is based on. */
  readonly writes: readonly KeyWrite[];
  /** The label of the submit button, such as "Save". */
  readonly label: string;
  /** Called after a conflicting write by another client, with the current versions of the keys. */
  readonly onConflict: (current: readonly (KeyValue | undefined)[]) => void;
  readonly onSaved?: (() => void) | undefined;
  readonly close: () => void;
  /** Further buttons. */
  readonly children?: ComponentChildren;
}

type CheckState =
  | { readonly type: 'not run' | 'running' | 'no renderer' }
  | { readonly type: 'finished'; readonly response: Preview }
  | { readonly type: 'error'; readonly message: string };

/** The keys that another client has changed, with their versions at that time. */
type Conflict = readonly { readonly write: KeyWrite; readonly latest: KeyValue | undefined }[];

const DEBOUNCE_MS = 300;

/**
 * Previews how writes would change the files, and commits them with a compare-and-swap. As with `confetctl apply`, the
 * services' checks run first. Only a second click saves what they have rejected.
 */
export function SaveForm({ writes, label, onConflict, onSaved, close, children }: SaveFormProps) {
  // This includes each key's base, so the preview and the checks are repeated after a conflict.
  const writesId = JSON.stringify(writes);
  const shownId = useRef('');
  shownId.current = writesId;
  useEffect(
    () => () => {
      shownId.current = '';
    },
    [],
  );
  const conflict = useSignal<Conflict | undefined>(undefined);
  const lastCheck = useSignal<{ readonly writesId: string; readonly state: CheckState } | undefined>(
    undefined,
  );
  const check: CheckState =
    lastCheck.value?.writesId === writesId ? lastCheck.value.state : { type: 'not run' };
  const preview = useAsync(() => fetchPreview(writes), [writesId], DEBOUNCE_MS);
  const result = check.type === 'finished' ? { value: check.response, error: '', isCurrent: true } : preview;
  const impact = useImpact(result.isCurrent && result.error === '' ? result.value : undefined, writes);
  const runChecks = async (reveal = false) => {
    lastCheck.value = { writesId, state: { type: 'running' } };
    const state = await checkWrites(writes, reveal);
    lastCheck.value = { writesId, state };
    return state;
  };
  const { isBusy, error, run } = useAction(async (action: 'check' | 'reveal' | 'save') => {
    if (action !== 'save') {
      await runChecks(action === 'reveal');
      return;
    }
    if (check.type === 'not run' && isRejected(await runChecks())) return;
    // While the checks ran, the user may have cancelled or typed on.
    if (shownId.current !== writesId) return;
    const current = await compareAndSwap(writes);
    if (current === undefined) {
      saves.value++;
      onSaved?.();
      return close();
    }
    conflict.value = writes.flatMap((write, index) =>
      current[index]?.modRevision === write.base?.modRevision ? [] : [{ write, latest: current[index] }],
    );
    onConflict(current);
  });
  const isDisabled = !preview.isCurrent || isBusy || connection.value.state !== 'live';
  return (
    <form
      class="save"
      onSubmit={(event) => {
        event.preventDefault();
        run('save');
      }}
    >
      {conflict.value !== undefined && (
        <ConflictAlert conflict={conflict.value} isSingle={writes.length === 1} />
      )}
      <ErrorAlert text={error} />
      <ChangePreview result={result} impact={impact} writes={writes} />
      <div role="status">
        {check.type === 'running' && <p class="muted">Running the checks …</p>}
        {check.type === 'finished' && <CheckSummary response={check.response} />}
        {check.type === 'error' && <p class="alert">Nothing was checked or saved. {check.message}</p>}
      </div>
      <p class="row">
        <button type="submit" class={isRejected(check) ? undefined : 'primary'} disabled={isDisabled}>
          {label}
          {isRejected(check)
            ? ' anyway'
            : impact.hosts.length > 1 && ` and change ${impact.hosts.length} hosts`}
        </button>
        {(result.value?.files?.length ?? 0) > 0 && (
          <button type="button" disabled={isDisabled} onClick={() => run('check')}>
            Run checks
          </button>
        )}
        {check.type === 'finished' && check.response.may_reveal && hidesSecrets(check.response) && (
          <button type="button" disabled={isDisabled} onClick={() => run('reveal')}>
            Reveal sensitive text
          </button>
        )}
        {children}
        <button type="button" onClick={close}>
          Cancel
        </button>
      </p>
      {!isRejected(check) && (
        <small>
          Saves only if no check fails and no one else has changed the {writes.length > 1 ? 'keys' : 'key'} in
          the meantime
        </small>
      )}
    </form>
  );
}

async function checkWrites(writes: readonly KeyWrite[], reveal: boolean): Promise<CheckState> {
  try {
    return { type: 'finished', response: await fetchCheck(writes, reveal) };
  } catch (error) {
    if (error instanceof RpcError && error.code === GRPC_CODE.notFound) return { type: 'no renderer' };
    return { type: 'error', message: errorMessage(error) };
  }
}

/** The output for a file that isn't sensitive is redacted too, if its service reads one that is. */
function hidesSecrets({ files = [] }: Preview): boolean {
  return files.some(({ sensitive, check }) => sensitive || check?.detail?.includes(DISCARDED_TEXT));
}

function isRejected(check: CheckState): boolean {
  return check.type === 'error' || (check.type === 'finished' && isRejectedPreview(check.response));
}

function ConflictAlert({ conflict, isSingle }: { readonly conflict: Conflict; readonly isSingle: boolean }) {
  return (
    <div class="alert" role="alert">
      <b>Not saved: someone else has changed {isSingle ? 'this key' : 'a key'} in the meantime.</b> Review the
      updated preview before saving again.
      {conflict.map(({ write: { key, value }, latest }) => (
        <p key={key}>
          <code>{displayLine(key)}</code> {latest === undefined ? 'no longer exists' : 'is now '}
          {latest === undefined && value !== undefined && '. Saving again creates it without a lease.'}
          {latest !== undefined && (
            <>
              <ShortValue name={key} value={latest.value} />, revision{' '}
              {latest.modRevision.toLocaleString('en')}
            </>
          )}
        </p>
      ))}
    </div>
  );
}
