import {
  controlRollout,
  type FleetHost,
  isObsoleteHalt,
  parseHosts,
  parseRollouts,
  type Rollout,
  type RolloutAction,
  type RolloutRecord,
  registrationStore,
  remoteKeys,
} from '../../../fleet/index.js';
import { printableLine } from '../../../lib/text/index.js';
import { failure } from '../../exit-error.js';
import { jsonLine, snakeCase } from '../../output/json-line.js';
import { INDENT, labeled, wrap } from '../../output/layout.js';
import { textOrJson } from '../../output/printer.js';
import { onlyArgument } from '../arguments.js';
import { badArguments, command } from '../command.js';
import { RESERVED_RANGE } from './reports.js';

export const rolloutStatus = command({
  description:
    'Says which revision is rolled out, which hosts are changing, and why a rollout was halted. `fleet status` shows which hosts have the change.',
  async run(invocation) {
    if (invocation.args.length > 0) throw badArguments('rollout status takes no arguments');
    const format = textOrJson(invocation.globals['write-out'], formatText, formatJson);
    const { kvs } = await (await invocation.client()).range(RESERVED_RANGE);
    const values = new Map(kvs.map(({ key, value }) => [key.toString('utf8'), value.toString('utf8')]));
    await invocation.print(format({ rollouts: parseRollouts(values), hosts: parseHosts(values) }));
  },
});

const STATES: Readonly<Record<RolloutRecord['state'], string>> = {
  running: 'running',
  halted: 'HALTED',
  paused: 'paused',
  open: 'all hosts at once',
};

interface Fleet {
  readonly rollouts: readonly Rollout[];
  readonly hosts: readonly FleetHost[];
}

function formatText({ rollouts, hosts }: Fleet): string {
  if (rollouts.length === 0) return 'there has been no rollout: see `rollout` in docs/reference/conf.d.md\n';
  const lines = rollouts.flatMap((rollout) => {
    const { name, revision, state, reason, failed, slotHolders } = rollout;
    const label = `${name}  rev ${revision}`;
    if (isObsoleteHalt(rollout, hosts)) return labeled(label, 'was halted, but no longer affects any host');
    return [
      ...labeled(label, describeActivity(state, slotHolders)),
      ...wrap(failed === '' ? reason : `${failed}: ${reason}`, INDENT),
    ];
  });
  return lines.map((line) => `${printableLine(line)}\n`).join('');
}

/** Nothing records the end of a rollout, because a host that was down may still have to apply the change. */
function describeActivity(state: RolloutRecord['state'], slotHolders: readonly string[]): string {
  if (slotHolders.length > 0) return `${STATES[state]}, changing now: ${slotHolders.join(', ')}`;
  return state === 'running' ? 'no host is changing' : STATES[state];
}

function formatJson({ rollouts }: Fleet): string {
  return jsonLine({
    rollouts: rollouts.map((rollout) => ({
      ...snakeCase(rollout, 'name', 'revision', 'state', 'reason', 'failed'),
      changing: rollout.slotHolders,
    })),
  });
}

export const rolloutPause = controlCommand('pause', 'No further host changes until `rollout resume`.');

export const rolloutResume = controlCommand(
  'resume',
  'A rollout halts by itself if a host rejects the change.',
);

export const rolloutAbort = controlCommand(
  'abort',
  'Hosts that don’t have the change yet keep their files until a newer change, or `rollout resume`.',
);

export const rolloutNow = controlCommand(
  'now',
  'The next change is rolled out one host after another again.',
);

function controlCommand(action: RolloutAction, description: string) {
  return command({
    synopsis: 'NAME',
    description,
    async run(invocation) {
      const name = onlyArgument(invocation, `rollout ${action} takes the name of a rollout`);
      const store = registrationStore(remoteKeys(await invocation.client()));
      const record = await controlRollout(store, name, action);
      if (record === undefined) throw failure(`no rollout ${name}: see \`confetctl rollout status\``);
      await invocation.print(`${name}  rev ${record.revision}  ${STATES[record.state]}\n`);
    },
  });
}
