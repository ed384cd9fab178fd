import type { Client } from '../../../client/index.ts';
import {
  applyControl,
  type Control,
  type Controls,
  type FleetAnswer,
  readFleet,
  unmatchedGlobs,
} from '../../../fleet/index.ts';
import { messageOf } from '../../../lib/index.ts';
import { printableLine } from '../../../lib/text/index.ts';
import { RenderService } from '../../../proto/generated/render.ts';
import { failure } from '../../exit-error.ts';
import { abbreviateList } from '../../progress.ts';
import { maxDisplayWidth, padToWidth } from '../../width.ts';
import { askEndpoints } from '../files/endpoints.ts';
import { commandAuthor } from '../invocation/author.ts';
import { badArguments, type Invocation } from '../invocation/command.ts';
import { printIgnored } from './reports.ts';
import { noAnswerText, prepareRequest, sendRequest } from './request.ts';

const TIMEOUT_MS = 30_000;
/** A control must also work while the store doesn't, so the list of the other hosts isn't awaited for long. */
const LIST_TIMEOUT_MS = 1_000;

const NOT_REACHED = {
  offline: 'not reached: it is offline',
  stopped: 'not reached: its confetd is stopped',
  unreported: "not reached: it is a member that doesn't report",
};

type HostAnswer = FleetAnswer<'control'> & { readonly name: string };

interface Outcome {
  readonly answers: readonly HostAnswer[];
  /** The hosts of the fleet that weren't asked; undefined if there may be some, but they can't be listed. */
  readonly others: readonly string[] | undefined;
}

/**
 * Has every endpoint carry out a control, or else the `hosts`, and prints the answer of each. Fails if a host wasn't
 * reached or has failed, or if the control applies to none.
 */
export async function sendControl(
  invocation: Invocation,
  control: Control,
  { local, hosts }: { readonly local: boolean; readonly hosts: string },
): Promise<void> {
  if (local && hosts !== '') throw badArguments('--local and --hosts contradict each other: choose one');
  const { answers, others } = await (hosts === ''
    ? throughEndpoints(invocation, control, local)
    : throughStore(invocation, control, hosts));
  const width = maxDisplayWidth(answers.map(({ name }) => name));
  const lines = (some: readonly HostAnswer[]) =>
    some.map(({ name, text }) => `${printableLine(`${padToWidth(name, width)}  ${text}`)}\n`).join('');
  const hasApplied = answers.some(({ state }) => state === 'done');
  const isFailure = ({ state }: HostAnswer): boolean => state === 'failed' || !hasApplied;
  await invocation.print(lines(answers.filter((answer) => !isFailure(answer))));
  if (others?.length !== 0) {
    const names = others === undefined ? 'any other host' : printableLine(abbreviateList(others));
    await invocation.print(`not asked: ${names} (--hosts '*' asks all hosts, through the store)\n`);
  }
  const failures = answers.filter(isFailure);
  if (failures.length === 0) return;
  const where = hasApplied ? 'some hosts' : 'any host';
  throw failure(`${control.action} hasn't succeeded on ${where}:\n${lines(failures).trimEnd()}`);
}

async function throughEndpoints(invocation: Invocation, control: Control, local: boolean): Promise<Outcome> {
  let fleetClient: Client | undefined;
  const results = await askEndpoints(invocation, ({ client, status }) => {
    if (status.reportedAs !== '') fleetClient ??= client;
    return applyControl(control, status, remoteControls(client));
  });
  const answers = results.map((result) => ({
    name: result.host || result.endpoint,
    ...(result.is === 'done' ? result.value : { state: result.is, text: messageOf(result.error) }),
  }));
  if (local || fleetClient === undefined) return { answers, others: [] };
  const fleet = await readFleet(fleetClient.withTimeout(LIST_TIMEOUT_MS)).catch(() => undefined);
  const asked = new Set(answers.map(({ name }) => name));
  return { answers, others: fleet?.hosts.flatMap(({ name }) => (asked.has(name) ? [] : name)) };
}

/** In a request, an empty `dest` means all files and hooks. The daemon determines the author of a pause itself. */
function remoteControls(client: Client): Controls {
  return {
    pause: (dest = '', forMs) => client.call(RenderService.pause, { dest, forMs }, 'write'),
    resume: (dest = '') => client.call(RenderService.resume, { dest }, 'write'),
    retry: async (dest = '') => (await client.call(RenderService.retry, { dest }, 'write')).dests,
    accept: (dest = '') => client.call(RenderService.accept, { dest }, 'write'),
  };
}

async function throughStore(invocation: Invocation, control: Control, hosts: string): Promise<Outcome> {
  const fleet = await prepareRequest(invocation, 'control', hosts);
  const request = { ...control, hosts, by: await commandAuthor(invocation) };
  const { answered, silent, uncounted, ignored, outage } = await sendRequest(
    invocation,
    fleet,
    'control',
    request,
    TIMEOUT_MS,
  );
  await printIgnored(invocation, ignored);
  const failed = (name: string, text: string): HostAnswer => ({ name, state: 'failed', text });
  const answers = [
    ...answered.map(({ name, answer }) => ({ name, ...answer })),
    ...silent.map((host) =>
      failed(host.name, host.presence === 'offline' ? NOT_REACHED.offline : noAnswerText(host)),
    ),
    // A stopped host catches up with the keys when it starts, but never learns of a control.
    ...uncounted.flatMap(({ name, why }) =>
      why === 'stopped' || why === 'unreported' ? failed(name, NOT_REACHED[why]) : [],
    ),
  ];
  const unknown =
    outage === undefined
      ? unmatchedGlobs(
          hosts,
          answers.map(({ name }) => name),
        ).map((glob) => failed(glob, 'matches no host that reports'))
      : [failed(hosts, `may match more hosts, but the store can't be read: ${messageOf(outage)}`)];
  return {
    answers: [...answers, ...unknown],
    others: uncounted.flatMap(({ name, why }) => (why === 'excluded' ? name : [])),
  };
}
