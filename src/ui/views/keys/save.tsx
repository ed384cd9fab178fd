import { type Signal, useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { changeMessageProblem, messageOf } from '../../../lib/index.ts';
import { DISCARDED_TEXT } from '../../../lib/text/index.ts';
import type { RenderPreviewResponse } from '../../../proto/generated/render.ts';
import type { Turn } from '../../../proto/index.ts';
import { mayEdit } from '../../api/access.ts';
import { hasCode, RpcError } from '../../api/gateway.ts';
import type { KeyWrite } from '../../api/kv.ts';
import { fetchCheck, fetchPreview, refusalsOf, turnFor } from '../../api/render.ts';
import { type Edit, rebase } from '../../pending-edits.ts';
import { isSaving, save } from '../../saving.ts';
import { connection, saves, session } from '../../state.ts';
import { CancelButton } from '../../typed-text.tsx';
import { ErrorAlert } from '../controls.tsx';
import { errorMessage, useAction, useAsync } from '../hooks.ts';
import { ReadOnlyHelp } from '../read-only.tsx';
import { ConflictAlert } from './conflict.tsx';
import { MessageField, reportSave } from './message.tsx';
import { ChangePreview, CheckSummary, changedFiles, hostsWithFiles } from './preview.tsx';

interface SaveFormProps {
  /** The pending writes, each with the version of the key that it is based on. */
  readonly writes: readonly Edit[];
  /** What the user has typed as the reason for the change. It may have to outlast this form. */
  readonly message: Signal<string>;
  /** The label of the submit button, such as "Save". */
  readonly label: string;
  /** Called after a conflicting write by another client, with the writes to offer next. */
  readonly onConflict: (rebased: readonly Edit[]) => void;
  readonly onSaved?: (() => void) | undefined;
  readonly close: () => void;
  /** Further buttons. */
  readonly children?: ComponentChildren;
}

type CheckState =
  | { readonly type: 'not run' | 'running' | 'no renderer' }
  | { readonly type: 'finished'; readonly response: RenderPreviewResponse }
  | { readonly type: 'error'; readonly message: string };

const DEBOUNCE_MS = 300;
/** How long Save waits for other checked changes, as `confetctl` does by default. */
const TURN_TIMEOUT_MS = 30_000;

/**
 * Previews how writes would change the files, and commits them with a compare-and-swap. As with `confetctl put --check`,
 * the services' checks run first, each time. Only another button saves what they have rejected, or
 * overwrites another client's change.
 */
export function SaveForm({ writes, message, label, onConflict, onSaved, close, children }: SaveFormProps) {
  // This includes each key's base, so the preview and the checks are repeated after a conflict.
  const writesId = JSON.stringify(writes);
  const shownId = useRef('');
  shownId.current = writesId;
  const closed = useMemo(() => new AbortController(), []);
  useLayoutEffect(
    () => () => {
      closed.abort();
      isSaving.value = false;
    },
    [],
  );
  const isUnknown = useSignal(false);
  const lastCheck = useSignal<{ readonly writesId: string; readonly state: CheckState } | undefined>(
    undefined,
  );
  const check: CheckState =
    lastCheck.value?.writesId === writesId ? lastCheck.value.state : { type: 'not run' };
  const preview = useAsync(() => fetchPreview(writes), [writesId], DEBOUNCE_MS);
  const result = check.type === 'finished' ? { value: check.response, error: '', isCurrent: true } : preview;
  const shown = result.isCurrent && result.error === '' ? result.value : undefined;
  const hostCount = hostsWithFiles(shown ? changedFiles(shown) : []).length;
  const runChecks = async (reveal: boolean, turn?: Turn) => {
    lastCheck.value = { writesId, state: { type: 'running' } };
    const state = await checkWrites(writes, reveal, turn);
    lastCheck.value = { writesId, state };
    return state;
  };
  const write = async (turn?: Turn) => {
    lastCheck.value = undefined;
    isSaving.value = true;
    const onUnknown = () => {
      isUnknown.value = true;
      turn?.letExpire();
    };
    const text = message.value.trim();
    const outcome = await save(writes, { message: text, onUnknown, signal: closed.signal }).finally(() => {
      if (!closed.signal.aborted) isSaving.value = isUnknown.value = false;
    });
    if (outcome?.type === 'lost')
      throw new RpcError('unavailable', 'not saved: the request was lost, and nothing has changed');
    if (outcome === undefined) return;
    if (outcome.type === 'conflict') return onConflict(rebase(writes, outcome.current));
    saves.value++;
    reportSave(text, outcome);
    onSaved?.();
    if (!closed.signal.aborted) close();
  };
  const { isBusy, error, run } = useAction(async (action: 'check' | 'reveal' | 'save' | 'save anyway') => {
    if (action === 'save anyway') return await write();
    const turn = action === 'save' ? turnFor(writes) : undefined;
    try {
      const state = await runChecks(action === 'reveal', turn);
      // While the checks ran, the user may have cancelled or typed on.
      if (turn && !isRejected(state) && !closed.signal.aborted && shownId.current === writesId)
        await write(turn);
    } finally {
      void turn?.end();
    }
  });
  const outcomeArea = useRef<HTMLDivElement>(null);
  const buttons = useRef<HTMLParagraphElement>(null);
  // The clicked button has been disabled, and has lost the focus. A second Enter on it could save what was rejected.
  useLayoutEffect(() => {
    if (isBusy) outcomeArea.current?.focus();
    // The result may have made the preview longer.
    else if (document.activeElement === outcomeArea.current)
      buttons.current?.scrollIntoView({ block: 'nearest' });
  }, [isBusy]);
  // The right to write can end while the form is open, as when --demo is restarted.
  const mayWrite = writes.every(({ key }) => mayEdit(session.value?.access, key));
  const hasConflict = writes.some((edit) => edit.hasConflict);
  const isDisabled =
    !mayWrite ||
    !preview.isCurrent ||
    isBusy ||
    connection.value.state !== 'live' ||
    changeMessageProblem(message.value) !== undefined;
  return (
    <div class="save">
      <ChangePreview result={result} writes={writes} />
      <MessageField message={message} />
      <div class="outcome" role="status" tabIndex={-1} ref={outcomeArea}>
        {!isBusy && <ConflictAlert edits={writes} />}
        {check.type === 'running' && <p class="muted">Running the checks …</p>}
        {check.type === 'finished' && <CheckSummary response={check.response} />}
        {check.type === 'error' && <p class="alert">Nothing was checked or saved. {check.message}</p>}
        {isUnknown.value ? (
          <p class="alert" role="alert">
            <b>It isn't known yet whether the change was saved,</b> because the host hasn't confirmed it. The
            page keeps asking.
          </p>
        ) : (
          isBusy && isSaving.value && <p class="muted">Saving …</p>
        )}
        {!isBusy && <ErrorAlert text={error} />}
        {!mayWrite && <ReadOnlyHelp />}
      </div>
      <p class="row" ref={buttons}>
        <button
          type="button"
          class={isRejected(check) ? undefined : 'primary'}
          disabled={isDisabled || hasConflict}
          onClick={() => run('save')}
        >
          {label}
          {hostCount > 1 && ` for ${hostCount} hosts`}
        </button>
        {((result.value?.files.length ?? 0) > 0 || check.type === 'error') && (
          <button type="button" disabled={isDisabled} onClick={() => run('check')}>
            Run checks
          </button>
        )}
        {check.type === 'finished' && check.response.mayReveal && hidesSecrets(check.response) && (
          <button type="button" disabled={isDisabled} onClick={() => run('reveal')}>
            Reveal sensitive text
          </button>
        )}
        {!isSaving.value && children}
        <CancelButton close={close} label={isSaving.value ? 'Close' : 'Cancel'} />
        {hasConflict && (
          <button type="button" data-overrides disabled={isDisabled} onClick={() => run('save')}>
            Overwrite
          </button>
        )}
        {isRejected(check) && (
          <button type="button" data-overrides disabled={isDisabled} onClick={() => run('save anyway')}>
            {label} anyway
          </button>
        )}
      </p>
      {!isRejected(check) && (
        <small>
          Saves only if no check fails and no one else has changed the {writes.length > 1 ? 'keys' : 'key'} in
          the meantime
        </small>
      )}
    </div>
  );
}

/** With a turn, the writes are meant to be saved, so they are checked while it lasts. */
async function checkWrites(writes: readonly KeyWrite[], reveal: boolean, turn?: Turn): Promise<CheckState> {
  try {
    await turn?.take(performance.now() + TURN_TIMEOUT_MS);
    const response = await fetchCheck(writes, reveal, turn !== undefined);
    if ((await turn?.lasts()) === false)
      throw new Error('its turn has expired: run the checks, and save again');
    return { type: 'finished', response };
  } catch (error) {
    if (hasCode(error, 'not_found')) return { type: 'no renderer' };
    // A turn that times out or expires isn't a failed request, but the user has to learn of it in the same way.
    return { type: 'error', message: errorMessage(new RpcError('cancelled', messageOf(error))) };
  }
}

/** The output for a file that isn't sensitive is redacted too, if its service reads one that is. */
function hidesSecrets({ files }: RenderPreviewResponse): boolean {
  return files.some(({ sensitive, check }) => sensitive || check?.detail.includes(DISCARDED_TEXT));
}

function isRejected(check: CheckState): boolean {
  return check.type === 'error' || (check.type === 'finished' && refusalsOf(check.response).length > 0);
}
