import type { Client } from '../../../client/index.js';
import { flag } from '../../../lib/flags/index.js';
import {
  ChangesRequest,
  type ChangesResponse,
  HistoryService,
  type KeyChange,
} from '../../../proto/generated/history.js';
import { EXIT, ExitError } from '../../exit-error.js';
import { onlyArgument, selection, utf8 } from '../arguments.js';
import { command } from '../command.js';
import { ifImplemented } from '../request.js';
import { changeLines, changesJson, changesTable, type HistoryEnd, historyEnd } from './history-output.js';

export const history = command({
  synopsis: '[flags] <key>',
  description:
    'Shows each change of the key with its revision, time, author, old and new value; the newest first. The author is a\n' +
    'user, or anonymous if authentication was off, or a member that expired a lease. Changes are kept until they are compacted.',
  flags: {
    prefix: flag.boolean('all keys that begin with <key>'),
    rev: flag.integer('newest revision to show; 0 means the current one', { min: 0 }),
    limit: flag.integer('maximum number of changes; 0 means no limit', { default: 100, min: 0 }),
    consistency: flag.string('l: linearizable; s: serializable (may be stale, but needs no quorum)', {
      default: 'l',
    }),
  },
  async run(invocation, { prefix, rev, limit, consistency }) {
    const key = onlyArgument(invocation, 'history needs one key');
    if (consistency !== 'l' && consistency !== 's') {
      throw new ExitError(EXIT.badFeature, `unknown consistency flag ${JSON.stringify(consistency)}`);
    }
    const { 'write-out': format, hex } = invocation.globals;
    if (format !== 'simple' && format !== 'table' && format !== 'json')
      throw new ExitError(EXIT.badFeature, `${format} not supported as output format`);
    const request = ChangesRequest.fromPartial({
      ...selection(utf8(key), undefined, { prefix }),
      revision: rev,
      serializable: consistency === 's',
    });
    const options = { hex, withKeys: prefix };
    const changes: KeyChange[] = [];
    let count = 0;
    let end: HistoryEnd = { more: false, compactRevision: 0 };
    for await (const page of pagesOf(await invocation.client(), request, limit)) {
      count += page.changes.length;
      end = { more: page.next !== undefined, compactRevision: page.compactRevision };
      if (format === 'simple') await invocation.print(changeLines(page.changes, options));
      else for (const change of page.changes) changes.push(change);
    }
    if (format === 'json') return await invocation.print(changesJson(changes, end));
    if (format === 'table' && count > 0) await invocation.print(changesTable(changes, options));
    await invocation.print(historyEnd(count, end));
  },
});

/** The pages of a history, up to `limit` changes; 0 for all. */
async function* pagesOf(
  client: Client,
  request: ChangesRequest,
  limit: number,
): AsyncGenerator<ChangesResponse, void, undefined> {
  let count = 0;
  for (let next = request.next; ; ) {
    const wanted = { ...request, next, limit: limit && limit - count };
    const page = await ifImplemented(client.call(HistoryService.changes, wanted, 'read'), NO_HISTORY);
    yield page;
    next = page.next;
    count += page.changes.length;
    if (next === undefined || (limit > 0 && count >= limit)) return;
  }
}

const NO_HISTORY =
  'this server records no authors of changes: it is etcd; `watch --rev` shows its past changes';
