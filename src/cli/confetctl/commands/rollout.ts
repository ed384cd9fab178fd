import type { Client } from '../../../client/index.ts';
import {
  afterAction,
  clientApi,
  type FleetApi,
  HOSTS_PREFIX,
  haltOf,
  haltReason,
  listRollouts,
  ROLLOUTS_PREFIX,
  type Rollout,
  type RolloutAction,
  type RolloutList,
  readingPrivateTexts,
  rolloutState,
  toEntry,
  withPrefix,
} from '../../../fleet/index.ts';
import { lacksPermission } from '../../../lib/index.ts';
import { pauseText, printableLine, printableLines } from '../../../lib/text/index.ts';
import { RangeRequest, type ResponseHeader } from '../../../proto/generated/etcd_rpc.ts';
import { modifiedAt, putOp, type Step } from '../../../proto/index.ts';
import { nextSteps } from '../../../render/index.ts';
import { failure } from '../../exit-error.ts';
import { jsonLine } from '../../output/json-line.ts';
import { INDENT, labeled, wrap } from '../../output/layout.ts';
import { textOrJson } from '../../output/printer.ts';
import { formatTimestamp } from '../../output/time.ts';
import { onlyArgument } from '../invocation/arguments.ts';
import { commandAuthor } from '../invocation/author.ts';
import { badArguments, command, type Invocation } from '../invocation/command.ts';
import {
  type ConnectionContext,
  connectionForSteps,
  stepLines,
  storeConnection,
  suggest,
} from '../invocation/suggestions.ts';

const MAX_WARNINGS = 10;
const MAX_CONFLICTS = 20;

interface ShownRollout extends Rollout {
  /** The rollout is halted at a host that has left, or was forgotten. */
  readonly isHostGone: boolean;
}

export const rolloutStatus = command({
  description:
    'The output says which revision is being rolled out, which hosts are changing or waiting, and why a rollout was halted. To see which hosts already have the change, use `status`.',
  async run(invocation) {
    if (invocation.args.length > 0) throw badArguments('rollout status takes no arguments');
    const format = textOrJson(invocation.globals['write-out'], formatText, formatJson);
    const client = await invocation.client();
    const list = await readRollouts(readingPrivateTexts(clientApi(client)), '');
    await warnOfIgnored(invocation, list);
    const rollouts = await Promise.all(list.rollouts.map((one) => withFailedHost(client, one)));
    await invocation.print(
      format(rollouts, await connectionForSteps(invocation, rollouts.flatMap(stepsOfHalt))),
    );
  },
});

const STATES: Readonly<Record<ReturnType<typeof rolloutState>, string>> = {
  running: 'running',
  halted: 'HALTED',
  paused: 'paused',
  open: 'all hosts at once, for this change',
};

/** Reads the rollouts whose names begin with a text. */
async function readRollouts(
  store: Pick<FleetApi, 'range'>,
  name: string,
): Promise<RolloutList & { readonly header: ResponseHeader }> {
  const { header, kvs } = await store
    .range(RangeRequest.fromPartial(withPrefix(ROLLOUTS_PREFIX + name)))
    .catch(explainDenial('read'));
  if (header === undefined) throw failure('the server sent no header');
  return { header, ...listRollouts(kvs.map(toEntry)) };
}

/** A user who may only read the rollouts doesn't learn whether a host is gone. */
async function withFailedHost(client: Client, rollout: Rollout): Promise<ShownRollout> {
  const halt = haltOf(rollout.record);
  if (!halt?.hadReport) return { ...rollout, isHostGone: false };
  const report = await client
    .range({ key: Buffer.from(HOSTS_PREFIX + halt.host) })
    .catch((error: unknown) => {
      if (!lacksPermission(error)) throw error;
    });
  return { ...rollout, isHostGone: report?.kvs.length === 0 };
}

function explainDenial(access: 'read' | 'write'): (error: unknown) => never {
  return (error) => {
    throw lacksPermission(error)
      ? failure(`this user needs the permission ${access} ${ROLLOUTS_PREFIX} --prefix`)
      : error;
  };
}

async function warnOfIgnored({ deps }: Pick<Invocation, 'deps'>, { ignored }: RolloutList): Promise<void> {
  const messages = ignored.slice(0, MAX_WARNINGS).map(({ message }) => printableLine(message));
  if (ignored.length > MAX_WARNINGS) messages.push(`${ignored.length - MAX_WARNINGS} more keys are ignored`);
  for (const message of messages) await deps.stderr(`warning: ${message}\n`);
}

function formatText(rollouts: readonly ShownRollout[], connection: ConnectionContext): string {
  if (rollouts.length === 0) return 'there has been no rollout: see `rollout` in docs/reference/conf.d.md\n';
  const lines = rollouts.flatMap((rollout) => [
    ...labeled(`${rollout.name}  rev ${rollout.record.revision}`, describeActivity(rollout)),
    ...wrap(describeHalt(rollout, connection), INDENT),
    ...stepLines(stepsOfHalt(rollout), connection),
  ]);
  return printableLines(lines);
}

function describeActivity({ record, changing, waiting }: Rollout): string {
  const state = rolloutState(record);
  const parts = [
    ...(record.pause === undefined ? [] : [pauseText(record.pause)]),
    ...(changing.length === 0 ? [] : [`changing now: ${changing.join(', ')}`]),
    ...(waiting.length === 0 ? [] : [`${waiting.length} waiting, next: ${waiting[0]}`]),
  ];
  return state === 'running' && parts.length === 0
    ? 'no host is changing'
    : [...(state === 'paused' ? [] : [STATES[state]]), ...parts].join('; ');
}

/** The steps that each blocked host suggests too. */
function stepsOfHalt({ name, record, isHostGone }: ShownRollout): readonly Step[] {
  const halt = haltOf(record);
  if (halt === undefined) return [];
  return nextSteps(haltReason(name, halt, isHostGone), { dest: '', storeFlags: [] });
}

function describeHalt({ name, record }: Rollout, connection: ConnectionContext): string {
  const halt = haltOf(record);
  if (halt !== undefined) return halt.host === '' ? halt.reason : `${halt.host}: ${halt.reason}`;
  return record.rejected.length === 0
    ? ''
    : `hosts are blocked if they have a template or a definition that was replaced on ${record.rejected.map(({ host }) => host).join(', ')} after a failure; \`${suggest(connection, 'rollout', 'resume', name)}\` ends that`;
}

function formatJson(rollouts: readonly Rollout[]): string {
  return jsonLine({
    rollouts: rollouts.map(({ name, record, changing, waiting }) => ({
      name,
      revision: record.revision,
      state: rolloutState(record),
      reason: haltOf(record)?.reason ?? '',
      failed: haltOf(record)?.host ?? '',
      pause: record.pause && { author: record.pause.author, at: formatTimestamp(record.pause.at) },
      good_revision: record.good?.revision ?? 0,
      changing,
      waiting,
    })),
  });
}

export const rolloutPause = controlCommand(
  'pause',
  "Hosts that don't have the change yet keep their files until `rollout resume`.",
);

export const rolloutResume = controlCommand(
  'resume',
  'The remaining hosts then get the change, one after another, even if it has failed on a host. If the change itself is wrong, correct or undo it instead.',
);

export const rolloutAbort = controlCommand(
  'abort',
  "Hosts that don't have the change yet are blocked until `rollout resume`, even if a newer change arrives. Hosts that already have the change keep it.",
);

export const rolloutNow = controlCommand(
  'now',
  'In an emergency, make your change first, and then run this command. All hosts apply the current keys, and any new templates that are waiting for their turn. The next change goes to one host after another again.',
);

function controlCommand(action: RolloutAction, description: string) {
  return command({
    synopsis: 'NAME',
    description,
    async run(invocation) {
      const name = onlyArgument(invocation, `rollout ${action} takes the name of a rollout`);
      const client = await invocation.client();
      const key = Buffer.from(ROLLOUTS_PREFIX + name);
      const origin = { author: await commandAuthor(invocation), at: invocation.deps.clock.wallMs() };
      for (let conflicts = 0; conflicts < MAX_CONFLICTS; conflicts++) {
        const list = await readRollouts(client, name);
        const rollout = list.rollouts.find((one) => one.name === name);
        if (rollout === undefined)
          throw failure(
            `no rollout ${name}: see \`${suggest(storeConnection(invocation), 'rollout', 'status')}\``,
          );
        const record = afterAction(rollout, action, list.header, origin);
        const compare = [modifiedAt(key, rollout.modRevision)];
        const success = [putOp({ key, value: Buffer.from(JSON.stringify(record)) })];
        if (!(await client.txn({ compare, success }).catch(explainDenial('write'))).succeeded) continue;
        await warnOfIgnored(invocation, list);
        return await invocation.print(`${name}  rev ${record.revision}  ${STATES[rolloutState(record)]}\n`);
      }
      throw failure(`the rollout ${name} keeps changing: try again`);
    },
  });
}
