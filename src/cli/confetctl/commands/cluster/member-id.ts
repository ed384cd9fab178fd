import { hexId } from '../../../output/columns.ts';
import { badArguments, type Invocation } from '../../invocation/command.ts';

/**
 * Finds a member by its ID in hex, or else by its name: `a` and `db1` may be either. If no member matches, the text is
 * parsed as etcdctl does, and `fail` builds the error for a malformed ID.
 */
export async function resolveMemberId(
  invocation: Invocation,
  text: string,
  fail: (reason: string) => Error,
): Promise<bigint> {
  const id = /^[0-9a-f]+$/i.test(text) ? BigInt(`0x${text}`) : undefined;
  const { members } = await (await invocation.client()).memberList(false);
  // A member that has never started has no name.
  const isName = text !== '' && !members.some(({ ID }) => ID === id);
  const named = members.filter(({ name }) => isName && name === text).map(({ ID }) => ID);
  const quoted = JSON.stringify(text);
  if (named.length > 1)
    throw badArguments(
      `several members are named ${quoted}: use one of the IDs ${named.map(hexId).join(', ')}`,
    );
  if (named[0] !== undefined) return named[0];
  if (id === undefined) throw fail(`strconv.ParseUint: parsing ${quoted}: invalid syntax`);
  if (id !== BigInt.asUintN(64, id)) throw fail(`strconv.ParseUint: parsing ${quoted}: value out of range`);
  return id;
}
