import { useSignal } from '@preact/signals';
import type { ComponentChildren, VNode } from 'preact';
import {
  type Cause,
  type HostProblem,
  patternFor,
  ROLLOUTS_PREFIX,
  SHARED_SCOPE,
  scopePrefix,
} from '../../../fleet/index.ts';
import { referenceStep } from '../../../grading/index.ts';
import { prefixEnd } from '../../../lib/index.ts';
import { commandLine } from '../../../proto/index.ts';
import { mayEdit } from '../../api/access.ts';
import { displayOutput, encodeUtf8 } from '../../api/bytes.ts';
import { controlHosts, controlServingHost } from '../../api/controls.ts';
import type { HostControl } from '../../api/host-control.ts';
import { fetchFileDetails } from '../../api/render.ts';
import { sendRolloutAction } from '../../api/rollouts.ts';
import { isFile } from '../../model/problems.ts';
import { controlLabel, controlsOf, groupSteps, type StepGroup } from '../../model/steps.ts';
import { formatList } from '../../model/text.ts';
import {
  connection,
  fleet,
  hasMajority,
  hosts,
  isServingHost,
  knownHosts,
  localStatus,
  rolloutList,
  session,
} from '../../state.ts';
import { ErrorAlert, setTo } from '../controls.tsx';
import { useAction, useAsync } from '../hooks.ts';
import { Modal } from '../keys/modal.tsx';
import { RollbackButton } from '../keys/undo.tsx';
import { showAnswers } from './answers.tsx';
import { Commands, connectionFlags } from './commands.tsx';
import { FileChange } from './file-change.tsx';

/** Many files with the same problem can have a rollback each. */
const MAX_STEPS = 5;

/** The daemon's next steps, in its order. A step is a button if the user may take it here, and otherwise a command. */
export function NextSteps({ cause }: { readonly cause: Cause }) {
  const listed = cause.occurrences.find(({ subject }) => subject !== undefined);
  const groups = groupSteps(
    listed && cause.steps.length === 0 ? [referenceStep(listed.reason)] : cause.steps,
  );
  if (groups.length === 0) return null;
  const hasSeveralRollbacks = groups.filter(([{ command }]) => command === 'rollback').length > 1;
  return (
    <ol class="next-steps" aria-label="What to do">
      {groups.slice(0, MAX_STEPS).map((steps) => {
        const lines = commandLines(steps);
        return (
          <li key={JSON.stringify(steps)}>
            <p>{withCode(displayOutput(steps[0].text) + (lines.length > 0 ? ':' : '.'))}</p>
            {lines.length > 0 &&
              (buttonFor(steps, cause.occurrences, hasSeveralRollbacks) ?? <Commands lines={lines} />)}
          </li>
        );
      })}
      {groups.length > MAX_STEPS && <li class="muted">The page of each file has its own steps.</li>}
    </ol>
  );
}

/** Nothing if the user may not pause the file. */
export function PauseButton({ host, dest }: Place) {
  const step = { text: 'To stop updates', command: 'pause', operands: [dest], hosts: patternFor([host]) };
  const button = buttonFor([step], [{ host, dest }], false);
  return button ? <div>{button}</div> : null;
}

type Place = Pick<HostProblem, 'host' | 'dest'>;

/** What Resume will write, as far as a host can be asked: only the serving one shows its files. */
function ResumeEffect({ places }: { readonly places: readonly Place[] }) {
  const files = places.filter(({ dest }) => isFile(dest));
  const shown = files.filter(({ host }) => isServingHost(host)).slice(0, MAX_STEPS);
  const others = new Set(files.flatMap((file) => (shown.includes(file) ? [] : file.host)));
  return (
    <>
      {shown.map(({ dest }) => (
        <WaitingChange key={dest} dest={dest} />
      ))}
      {others.size > 0 && (
        <p class="warning">
          What Resume writes {shown.length > 0 && 'to other files '}on {formatList([...others])} is unknown,
          and may overwrite an edit by hand. There, <code>confetctl why --local FILE</code> shows it.
        </p>
      )}
    </>
  );
}

function WaitingChange({ dest }: Pick<Place, 'dest'>) {
  const { value: details, error } = useAsync(() => fetchFileDetails(dest), []);
  const note = error === '' ? 'Loading …' : `What Resume writes is unknown. ${error}`;
  return (
    <div>
      <code>{dest}</code>
      {details === undefined ? <p class="muted">{note}</p> : <FileChange details={details} />}
    </div>
  );
}

/** Shows what a text has between backticks as code. */
function withCode(text: string) {
  return text
    .split(/`([^`]+)`/)
    .map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>));
}

function commandLines(steps: StepGroup): readonly string[] {
  // Without reports, the page shows only the serving host, which the endpoint selects. --hosts needs a majority.
  const hasReports = fleet.value.hosts.length > 0 && hasMajority.value;
  return steps.flatMap(
    (step) =>
      commandLine(hasReports || step.hosts === '*' ? step : { ...step, hosts: '' }, connectionFlags()) ?? [],
  );
}

/** Whether the user may read and write a key, or all keys of a directory, which ends with a slash. */
function mayChange(path: string): boolean {
  const key = encodeUtf8(path);
  return mayEdit(session.value?.access, key, path.endsWith('/') ? prefixEnd(key) : '');
}

/** The serving host says what the user may control there. */
function mayControl({ dest }: HostControl): boolean {
  const { all = false, dests = [] } = localStatus.value?.controllable ?? {};
  return session.value?.readOnlyReason === undefined && (all || dests.some((one) => one === dest));
}

function buttonFor(steps: StepGroup, places: readonly Place[], namesRevision: boolean): VNode | undefined {
  const [{ command, operands = [], revision }] = steps;
  if (command === 'rollback') {
    if (!revision || operands.length === 0 || !operands.every(mayChange)) return undefined;
    return (
      <RollbackButton keys={operands.map(encodeUtf8)} revision={revision} namesRevision={namesRevision} />
    );
  }
  if (command === 'rollout resume') {
    const rollout = rolloutList.value.rollouts.find(({ name }) => name === operands[0]);
    if (rollout === undefined || !mayChange(ROLLOUTS_PREFIX + rollout.name)) return undefined;
    const label = displayOutput(`Resume the rollout of ${rollout.name}`);
    return (
      <StepButton
        label={label}
        steps={steps}
        asksFirst
        perform={() => sendRolloutAction(rollout, 'resume')}
      />
    );
  }
  const controls = controlsOf(
    steps,
    hosts.value.flatMap(({ host, isRunning }) => (isRunning ? host.name : [])),
  );
  const isDirect = controls.every((control) => control.hosts.every(isServingHost));
  const isAllowed = isDirect ? controls.every(mayControl) : mayChange(scopePrefix('control', SHARED_SCOPE));
  if (controls.length === 0 || !isAllowed) return undefined;
  const label = displayOutput(
    controlLabel(
      controls,
      places.map(({ dest }) => dest),
    ),
  );
  const perform = () =>
    showAnswers(label, isDirect ? controlServingHost(controls) : controlHosts(controls, knownHosts.value));
  return (
    <StepButton
      label={label}
      steps={steps}
      asksFirst={command === 'accept' || command === 'resume'}
      perform={perform}
    >
      {command === 'resume' && <ResumeEffect places={places} />}
    </StepButton>
  );
}

interface StepButtonProps {
  readonly label: string;
  readonly steps: StepGroup;
  /** Set for a command that overrides a safety check, or may overwrite an edit. */
  readonly asksFirst: boolean;
  readonly perform: () => Promise<void>;
  /** Shown with the question. */
  readonly children?: ComponentChildren;
}

function StepButton({ label, steps, asksFirst, perform, children }: StepButtonProps) {
  const isAsking = useSignal(false);
  const { isBusy, error, run } = useAction(perform);
  const lines = commandLines(steps);
  const close = setTo(isAsking, false);
  const start = () => {
    close();
    run();
  };
  return (
    <>
      <button
        type="button"
        data-overrides={asksFirst ? undefined : true}
        title={displayOutput(lines.join('\n'))}
        disabled={isBusy || connection.value.state !== 'live'}
        onClick={asksFirst ? setTo(isAsking, true) : start}
      >
        {asksFirst ? `${label}…` : label}
      </button>
      <ErrorAlert text={error} />
      {isAsking.value && (
        <Modal title={`${label}?`} close={close}>
          <p>{displayOutput(steps[0].text)}:</p>
          <Commands lines={lines} />
          {children}
          <p class="row">
            <button type="button" class="primary" data-overrides onClick={start}>
              {label}
            </button>
            <button type="button" onClick={close}>
              Cancel
            </button>
          </p>
        </Modal>
      )}
    </>
  );
}
