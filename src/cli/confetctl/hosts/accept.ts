import type { FleetAnswer } from '../../../fleet/index.js';
import { truncatedList } from '../../../lib/text/index.js';
import { failure } from '../../exit-error.js';
import type { Invocation } from '../command.js';
import { NO_HOSTS } from './reports.js';
import {
  hostLines,
  NO_ANSWER_TEXT,
  OFFLINE_TEXT,
  prepareRequest,
  printUncounted,
  requireAllHosts,
  sendRequest,
} from './request.js';

const TIMEOUT_MS = 30_000;
const MAX_NAMED_FILES = 3;

/** Has the hosts that `hosts` selects accept a file or a hook, or for '', all files that their source has blocked. */
export async function acceptOnHosts(invocation: Invocation, dest: string, hosts: string): Promise<void> {
  const client = await invocation.client();
  const fleet = await prepareRequest(client, 'accept', hosts);
  if (fleet.isAlone) throw failure(NO_HOSTS);
  const replies = await sendRequest(invocation, fleet, 'accept', { hosts, dest }, TIMEOUT_MS);
  const { answered, silent } = replies;
  await invocation.print(
    hostLines([
      ...answered.map(({ name, answer }) => ({ name, message: describeAnswer(answer, dest) })),
      ...silent.map(({ name, presence }) => ({
        name,
        message: presence === 'offline' ? OFFLINE_TEXT : NO_ANSWER_TEXT,
      })),
    ]),
  );
  await printUncounted(invocation, replies);
  const failed = answered.filter(({ answer }) => answer.state === 'failed').length;
  await requireAllHosts(client, replies, { failed, task: 'accepted it', timeoutMs: TIMEOUT_MS });
  if (answered.every(({ answer }) => answer.state === 'absent'))
    throw failure(
      `no host has a file with the full path ${JSON.stringify(dest)}, or a failed or blocked hook of that name`,
    );
}

function describeAnswer(answer: FleetAnswer<'accept'>, dest: string): string {
  switch (answer.state) {
    case 'failed':
      return `failed: ${answer.error}`;
    case 'absent':
      return 'has no such file, and no such hook that has failed or is blocked';
    case 'accepted':
      if (dest !== '') return `accepted: ${dest}`;
      return answer.count === 0
        ? 'no file is blocked because of its source'
        : `accepted: ${truncatedList(answer.dests, MAX_NAMED_FILES, answer.count)}`;
  }
}
