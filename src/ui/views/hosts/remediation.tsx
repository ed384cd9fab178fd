import { useSignal } from '@preact/signals';
import type { State } from '../../../proto/index.js';
import { runFileAction, toState } from '../../api/render.js';
import { encodeUtf8 } from '../../model/bytes.js';
import { type Problem, problemAdvice } from '../../model/problems.js';
import { findRemediation, type Remediation, remediationCommands } from '../../model/remediation.js';
import { connection, hosts, isServingHost, session } from '../../state.js';
import { errorMessage, useAction } from '../hooks.js';
import { UndoButton } from '../keys/undo.js';
import { Commands } from './commands.js';

/** The button sends requests for each file, so it is hidden for more files than this. */
const MAX_FILES = 50;

interface RemediationPanelProps {
  readonly problem: Problem;
  /** The files and hosts to act on; by default, all of the problem's. */
  readonly scope?: Pick<Problem, 'dests' | 'hosts'>;
  /** Called after the action has run on the serving host. */
  readonly onDone?: (() => void) | undefined;
}

/** Advice for a problem, with a button for the serving host and commands for the other hosts. */
export function RemediationPanel({ problem, scope = problem, onDone }: RemediationPanelProps) {
  const { badge, reason, cause } = problem;
  const result = useSignal('');
  const remediation = scope.dests.length > 0 ? findRemediation(problem) : undefined;
  const servingHost = scope.hosts.find(isServingHost);
  const remoteHosts = scope.hosts.filter((name) => name !== servingHost);
  // Hosts with the same problem may have it with different files.
  const badges = hosts.value.find(({ host }) => host.name === servingHost)?.badges;
  const localDests = scope.dests.filter((dest) => badges?.get(dest) === badge);
  const canRun = session.value?.access.canWrite === true && localDests.length <= MAX_FILES;
  const hasButton = remediation !== undefined && localDests.length > 0 && canRun;
  const { isBusy, run } = useAction(async (chosen: Remediation) => {
    result.value = '';
    const results = await Promise.all(
      localDests.map((dest) => runAndDescribe(servingHost ?? '', dest, chosen)),
    );
    result.value = [...new Set(results)].join(' ');
    onDone?.();
  });
  return (
    <>
      <p>{problemAdvice(problem)}</p>
      {remediation !== undefined && remoteHosts.length > 0 && (
        <Commands
          purpose={remediation.label}
          hosts={remoteHosts}
          commands={remediationCommands(remediation, scope.dests)}
        />
      )}
      <p class="row">
        {hasButton && (
          <button
            type="button"
            disabled={isBusy || connection.value.state !== 'live'}
            onClick={() => run(remediation)}
          >
            {remoteHosts.length > 0 ? `${remediation.label} on ${servingHost}` : remediation.label}
          </button>
        )}
        {cause !== undefined && reason.code !== 'Modified' && (
          <UndoButton change={{ key: encodeUtf8(cause.key), revision: cause.revision }} />
        )}
        {isBusy && <span class="muted">Waiting for the result …</span>}
      </p>
      {hasButton && <p role="status">{result.value}</p>}
    </>
  );
}

const RESULTS: Readonly<Record<State, string>> = {
  up_to_date: 'The file is up to date',
  pending: 'It is pending',
  blocked: 'It is still blocked',
  paused: 'It is still paused',
  failed: 'It failed again',
};

async function runAndDescribe(
  name: string,
  dest: string,
  { action, appliesToAll }: Remediation,
): Promise<string> {
  try {
    const entry = await runFileAction(dest, action, appliesToAll);
    if (entry === undefined) return `${name} is still working on it.`;
    return `${RESULTS[toState(entry)]} on ${name}.`;
  } catch (error) {
    return `${name}: ${errorMessage(error)}`;
  }
}
