// Which hosts can answer a request.
//
// Two releases share the records during an upgrade, so records only gain fields. No field or key is removed, moved or given
// another meaning, and no field gets a value that older readers reject. A new field is optional, and its absence means
// "unknown". Readers ignore the fields that they don't know. Only the explanations in a host's details may be replaced.

import * as v from 'valibot';
import { groupBy } from '../../lib/index.ts';
import { printableLine, truncated, truncatedList } from '../../lib/text/index.ts';

/** The version of the protocol of requests and answers. Only a release that breaks the rule above raises it. */
export const PROTOCOL = 2;

/** The fields of a summary that every protocol keeps, so that a mismatch can be named. */
export const ReleaseSchema = v.object({
  /** The version of confetd. */
  version: v.string(),
  /** The host's {@link PROTOCOL}. confetd 0.1.0 doesn't write this field. */
  protocol: v.optional(v.pipe(v.number(), v.safeInteger())),
});

export type Release = Readonly<v.InferOutput<typeof ReleaseSchema>>;

/** A host, with its release if its protocol is known. */
interface Asked {
  readonly name: string;
  readonly release?: Release | undefined;
}

const MAX_NAMED_HOSTS = 10;
const MAX_VERSION_LENGTH = 40;

/** A host whose protocol is unknown is asked like any other. */
export function speaksOtherProtocol({ release }: Asked): boolean {
  return (release?.protocol ?? PROTOCOL) !== PROTOCOL;
}

/**
 * Names the hosts that can't answer, with both releases and the remedy; undefined if there are none.
 * @param asker The program that asks, such as `confetctl 1.2.3`.
 */
export function describeMismatch(hosts: readonly Asked[], asker: string): string | undefined {
  const groups = groupBy(hosts.filter(speaksOtherProtocol), ({ release }) => {
    const { version = '', protocol = PROTOCOL } = release ?? {};
    const theirs = `confetd ${truncated(version, MAX_VERSION_LENGTH)}`;
    const remedy = protocol < PROTOCOL ? 'upgrade confetd there' : `upgrade ${asker} to that release`;
    return `${theirs} speaks protocol ${protocol}, but ${asker} speaks protocol ${PROTOCOL}: ${remedy}`;
  });
  const clauses = [...groups].map(([text, same]) => {
    const names = [...new Set(same.map(({ name }) => name))];
    return `on ${truncatedList(names, MAX_NAMED_HOSTS)}, ${text}`;
  });
  return clauses.length === 0 ? undefined : printableLine(clauses.join('; '));
}
