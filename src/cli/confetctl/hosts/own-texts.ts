// On a store with users, the answers that a narrow role reads quote nothing. The endpoint knows which files are the user's.

import type { Client } from '../../../client/index.ts';
import { type FleetAnswer, isWithheld, type Replies, type RequestKind } from '../../../fleet/index.ts';
import type { RenderStatusResponse } from '../../../proto/generated/render.ts';

type Problems = NonNullable<FleetAnswer<'wait'>['problems']>;

/** Completes the answer of the endpoint's host with the messages that its status shows to this user. */
export async function withOwnTexts<Kind extends RequestKind>(
  client: Client,
  replies: Replies<Kind>,
): Promise<Replies<Kind>> {
  const lacksText = replies.answered.some(({ answer }) => {
    const { problems = [], warnings = [] } = waitOf(answer) ?? {};
    return [...problems, ...warnings].some(({ reason }) => isWithheld(reason.message));
  });
  // An endpoint that renders no files has no status.
  const status = lacksText ? await client.renderStatus().catch(() => undefined) : undefined;
  if (status === undefined) return replies;
  const answered = replies.answered.map(({ name, answer }) => {
    const wait = name === status.host ? waitOf(answer) : undefined;
    if (wait === undefined) return { name, answer };
    const { problems, warnings } = wait;
    const whole = {
      ...wait,
      problems: problems && complete(problems, status),
      warnings: warnings && complete(warnings, status),
    };
    return { name, answer: { ...answer, ...(wait === answer ? whole : { applied: whole }) } };
  });
  return { ...replies, answered };
}

/** The part of an answer that has problems: that of a wait, which a drain begins with too. */
function waitOf(answer: FleetAnswer<RequestKind>): FleetAnswer<'wait'> | undefined {
  if ('applied' in answer) return answer.applied;
  return 'problems' in answer || 'warnings' in answer ? answer : undefined;
}

function complete(problems: Problems, { resources, hooks }: RenderStatusResponse): Problems {
  return problems.map((problem) => {
    const { dest, reason } = problem;
    const { status } =
      resources.find((one) => one.dest === dest) ?? hooks.find(({ name }) => name === dest) ?? {};
    const same = [status?.reason, ...(status?.warnings ?? [])].filter((one) => one?.code === reason.code);
    const message = isWithheld(reason.message) && same.length === 1 ? same[0]?.message : undefined;
    return message === undefined ? problem : { ...problem, reason: { ...reason, message } };
  });
}
