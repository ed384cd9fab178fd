import { flag, parseInteger } from '../../../../lib/flags/index.ts';
import { isRemoteEtcdError } from '../../../../lib/index.ts';
import { failure } from '../../../exit-error.ts';
import { badArguments, command } from '../../invocation/command.ts';

export const compaction = command({
  synopsis: '[--physical] <revision> | --latest',
  flags: {
    physical: flag.boolean('wait until the compacted revisions are removed from disk'),
    latest: flag.boolean('compact up to the newest revision'),
  },
  async run(invocation, flags) {
    const [text, ...others] = invocation.args;
    if (flags.latest && text !== undefined)
      throw badArguments('--latest and a revision cannot be given together, choose one');
    if (!flags.latest && (text === undefined || others.length > 0))
      throw badArguments('compaction command needs 1 argument');
    const given = text === undefined ? undefined : parseInteger(text);
    if (text !== undefined && given === undefined) {
      throw failure(`strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax`);
    }
    const client = await invocation.client();
    const revision = given ?? (await client.newestRevision());
    await client.compact({ revision, physical: flags.physical }).catch((error: unknown) => {
      // Nothing has changed since the last compaction, so there is nothing left to compact.
      if (flags.latest && isRemoteEtcdError(error, 'compacted')) return;
      throw error;
    });
    // All formats print the same text, but an unknown one is an error.
    await invocation.printer();
    await invocation.print(`compacted revision ${revision}\n`);
  },
});
