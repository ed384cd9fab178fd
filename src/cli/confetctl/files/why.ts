import { resolve } from 'node:path';
import { flag } from '../../../lib/flags/index.js';
import { RenderService } from '../../../proto/generated/render.js';
import { badArguments, command } from '../command.js';
import { askRenderer } from './dest.js';
import { whyJson, whyText } from './why-output.js';
import { textOrJson } from './words.js';

export const renderWhy = command({
  synopsis: '[flags] DEST',
  description:
    'DEST is the path of a file, or the name of its resource. Shows the keys, globs and directories that its template asked\n' +
    'for in its last render, and what else it read; the changes that caused that render; and what the last passes did.',
  flags: {
    limit: flag.integer('maximum number of entries in each list', { default: 20, min: 0, max: 10_000 }),
    reveal: flag.boolean(
      'show the last diff, and what is redacted because it is sensitive; for root on the host of the file',
    ),
  },
  async run(invocation, { limit, reveal }) {
    const [name, ...more] = invocation.args;
    if (name === undefined || name === '') throw badArguments('render why needs the path of a file');
    if (more.length > 0) throw badArguments('render why takes one file');
    const format = textOrJson(invocation.globals['write-out'], whyText, whyJson);
    const request = { dest: resolve(name), resource: name, limit, reveal };
    const response = await askRenderer(invocation.call(RenderService.why, request, 'read'));
    await invocation.print(
      format({ ...response, diff: reveal ? response.diff : '' }, invocation.ports.clock.wallMs()),
    );
  },
});
