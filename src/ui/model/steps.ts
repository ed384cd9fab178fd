// Translates the next steps of a cause into what the page's buttons do. Steps arrive in the reports of other hosts,
// which aren't trusted, so a button's label is made from the command and never from the step's text.

import { listedHosts } from '../../fleet/index.ts';
import { groupsOf } from '../../lib/index.ts';
import type { Step } from '../../proto/index.ts';
import type { HostControl } from '../api/host-control.ts';
import { countDests } from './problems.ts';
import { capitalize, formatList, shortPath } from './text.ts';

/** Steps that share one text and one button. */
export type StepGroup = readonly [Step, ...Step[]];

const CONTROL_ACTIONS = ['retry', 'accept', 'pause', 'resume'] as const;
/** Each control is a request of its own. */
const MAX_CONTROLS = 50;

/** Joins the steps that ask the same of several files or hosts, and the rollbacks that differ only in their texts. */
export function groupSteps(steps: readonly Step[]): readonly StepGroup[] {
  const distinct = groupsOf(steps, (step) =>
    step.command === 'rollback' ? JSON.stringify([step.operands?.toSorted(), step.revision]) : step,
  );
  return groupsOf(
    distinct.map(([first]) => first),
    (step) => JSON.stringify(actionOf(step) ? [step.text, step.command] : step),
  );
}

function actionOf({ command }: Step): HostControl['action'] | undefined {
  return CONTROL_ACTIONS.find((action) => command === action);
}

/** What the steps ask of the hosts named `running`. The list is empty if no button can do that. */
export function controlsOf(steps: StepGroup, running: readonly string[]): readonly HostControl[] {
  if (steps.length > MAX_CONTROLS) return [];
  return steps.flatMap((step) => {
    const { operands = [], hosts: pattern } = step;
    const action = actionOf(step);
    if (action === undefined || operands.length > 1 || !pattern) return [];
    const hosts = listedHosts(pattern, running);
    return hosts.length === 0 ? [] : { action, dest: operands[0] || undefined, hosts };
  });
}

/** Such as "Retry on web1 and web2". The label names its files and hooks unless all are among `shown`, those of the card. */
export function controlLabel(controls: readonly HostControl[], shown: readonly string[]): string {
  const dests = [...new Set(controls.map(({ dest }) => dest))];
  const hosts = [...new Set(controls.flatMap((control) => control.hosts))];
  const words = [
    capitalize(controls[0]?.action ?? ''),
    describeTargets(dests, shown),
    'on',
    formatList(hosts),
  ];
  return words.filter((word) => word !== '').join(' ');
}

function describeTargets(dests: readonly HostControl['dest'][], shown: readonly string[]): string {
  if (!dests.every((dest) => dest !== undefined)) return 'everything';
  if (dests.every((dest) => shown.includes(dest))) return '';
  return dests.length === 1 ? shortPath(dests[0] ?? '') : countDests(dests);
}
