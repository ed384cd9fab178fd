import type { Client } from '../../../client/index.js';
import { flag } from '../../../lib/flags/index.js';
import { ConfetdError, codeOf } from '../../../lib/index.js';
import type { Clock } from '../../../lib/io/index.js';
import { authorText, type NamedAuthor } from '../../../lib/text/index.js';
import {
  type ChangeOrigin,
  ChangesRequest,
  HistoryService,
  type KeyChange,
  KeyChange_Kind,
} from '../../../proto/generated/history.js';
import {
  type EtcdReader,
  MAX_SEARCHED_REVISIONS,
  type SearchedChanges,
  searchChanges,
} from '../../../proto/index.js';
import { EXIT, ExitError } from '../../exit-error.js';
import { hexId } from '../../output/columns.js';
import { jsonLine } from '../../output/json-line.js';
import { table } from '../../output/table.js';
import { asLines, goQuote, hexBytes } from '../../output/text.js';
import { excerpts, quotedIfNeeded } from '../../output/value-change.js';
import { maxDisplayWidth, padToWidth } from '../../width.js';
import { keyRange, onlyArgument, utf8 } from '../arguments.js';
import { command } from '../command.js';
import { type IsMasked, MASK, maskedSubtrees, masking, readHostResources } from './masking.js';

export const history = command({
  synopsis: '[flags] <key>',
  description:
    'Lists the changes, newest first, each with its revision and its old and new value. To undo a change, pass an earlier revision to `confetctl rollback`. The history reaches back to the last compaction.\n\n' +
    'The author is the user who made the change, or "anonymous" if authentication was off. If a lease has expired, the author is the member that ended it. With etcd as the store, authors and times are missing, because etcd doesn’t record them.',
  examples: [['confetctl history /web/ --prefix', 'show the recent changes of all keys below /web/']],
  flags: {
    prefix: flag.boolean('all keys that begin with <key>'),
    rev: flag.integer('newest revision to show; 0 means the current one', { min: 0 }),
    limit: flag.integer('show at most this many changes; 0 means no limit', { default: 100, min: 0 }),
    consistency: flag.string('l: linearizable; s: serializable (may be stale, but needs no quorum)', {
      default: 'l',
    }),
    reveal: flag.boolean('also show the values that a sensitive file or hook may read'),
  },
  async run(invocation, { prefix, rev, limit, consistency, reveal }) {
    const key = onlyArgument(invocation, 'history needs one key');
    if (consistency !== 'l' && consistency !== 's') {
      throw new ExitError(EXIT.badFeature, `unknown consistency flag ${JSON.stringify(consistency)}`);
    }
    const { 'write-out': format, hex } = invocation.globals;
    if (format !== 'simple' && format !== 'table' && format !== 'json')
      throw new ExitError(EXIT.badFeature, `${format} not supported as output format`);
    const request = ChangesRequest.fromPartial({
      ...keyRange(utf8(key), undefined, { prefix }),
      revision: rev,
      serializable: consistency === 's',
    });
    const client = await invocation.client();
    const isMasked = masking(reveal ? [] : await findMasked(client));
    const options = { hex, withKeys: prefix, isMasked };
    let hasMasked = false;
    const changes: KeyChange[] = [];
    let count = 0;
    let end: HistoryEnd = { more: false, compactRevision: 0, unsearchedRevision: 0 };
    for await (const page of readHistory(client, invocation.deps.clock, request, limit)) {
      count += page.changes.length;
      hasMasked ||= page.changes.some((change) => isMasked(change.key));
      const { next, compactRevision, unsearchedRevision = 0 } = page;
      end = { more: next !== undefined, compactRevision, unsearchedRevision };
      if (format === 'simple') await invocation.print(changeLines(page.changes, options));
      else for (const change of page.changes) changes.push(change);
    }
    if (format === 'json') return await invocation.print(changesJson(changes, end, isMasked));
    if (format === 'table' && count > 0) await invocation.print(changesTable(changes, options));
    await invocation.print(historyFooter(count, end));
    if (count === 0 && !prefix) await invocation.print('To include the keys below this one, add --prefix\n');
    if (hasMasked) await invocation.print('values that may be sensitive are masked: --reveal shows them\n');
  },
});

/** The history is needed most when the quorum or the renderer is lost, so an error here only masks every key. */
function findMasked(client: Client): Promise<readonly string[]> {
  return readHostResources(client)
    .then((hosts) => maskedSubtrees(client, hosts))
    .catch(() => ['']);
}

/** Reads the history page by page, up to `limit` changes; 0 means no limit. */
async function* readHistory(
  client: Client,
  clock: Clock,
  request: ChangesRequest,
  limit: number,
): AsyncGenerator<SearchedChanges, void, undefined> {
  let count = 0;
  for (let next = request.next; ; ) {
    const pageRequest = { ...request, next, limit: limit && limit - count };
    const page = await client.call(HistoryService.changes, pageRequest, 'read').catch((error: unknown) => {
      if (codeOf(error) !== 'unimplemented') throw error;
      return searchChanges(etcdReader(client, clock), pageRequest);
    });
    yield page;
    next = page.next;
    count += page.changes.length;
    if (next === undefined || (limit > 0 && count >= limit)) return;
  }
}

function etcdReader(client: Client, clock: Clock): EtcdReader {
  return {
    clock,
    version: () => client.version(),
    range: (request) => client.range(request),
    watch: (request, { receive, fail }) =>
      client.watch(
        { ...request, prevKv: true },
        {
          events: async (response) => receive(response),
          progress: receive,
          lost: (reason) => fail(new ConfetdError('unavailable', reason)),
          ended: (end) =>
            end.kind === 'replaced'
              ? fail(new ConfetdError('unavailable', end.reason))
              : receive(end.response),
        },
      ),
  };
}

interface ChangeOptions {
  readonly hex: boolean;
  /** Whether to name the key of each change. */
  readonly withKeys: boolean;
  readonly isMasked: IsMasked;
}

/** Whether there may be older changes than those that were read. */
interface HistoryEnd {
  readonly more: boolean;
  /** 0 if nothing was compacted. */
  readonly compactRevision: number;
  /** See {@link SearchedChanges}; 0 if everything was searched. */
  readonly unsearchedRevision: number;
}

const TITLES = ['revision', 'time', 'author', 'key', 'change'];
const KEY_COLUMN = TITLES.indexOf('key');

/** Formats one line for each change, with aligned columns. */
function changeLines(changes: readonly KeyChange[], options: ChangeOptions): string {
  const rows = changes.map((change) => changeRow(change, options));
  const widths = TITLES.map((_, column) => maxDisplayWidth(rows.map((row) => row[column] ?? '')));
  const padded = (cell: string, column: number) => padToWidth(cell, widths[column] ?? 0);
  return asLines(rows.map((row) => row.map(padded).join('  ').trimEnd()));
}

function changesTable(changes: readonly KeyChange[], options: ChangeOptions): string {
  const titles = TITLES.filter((_, column) => options.withKeys || column !== KEY_COLUMN);
  return table(
    titles,
    changes.map((change) => changeRow(change, options)),
    'left',
  );
}

/** Keys and values are in base64, as in the output of `get`. */
function changesJson(
  changes: readonly KeyChange[],
  { more, compactRevision, unsearchedRevision }: HistoryEnd,
  isMasked: IsMasked,
): string {
  const json = {
    changes: changes.map(({ kind, key, revision, value, previousValue, origin }) => ({
      revision,
      type: CHANGE_TYPES[kind] ?? String(kind),
      key,
      ...(isMasked(key) ? { sensitive: true } : { value, prev_value: previousValue }),
      ...(origin === undefined
        ? {}
        : {
            time: new Date(origin.timeMs).toISOString(),
            user: origin.user,
            certificate: origin.certificate,
            member: hexId(origin.member),
            member_name: origin.memberName,
            by_member: origin.byMember,
          }),
    })),
    more,
    compact_revision: compactRevision,
    unsearched_revision: unsearchedRevision || undefined,
  };
  return jsonLine(json);
}

const CHANGE_TYPES: Readonly<Record<number, string>> = {
  [KeyChange_Kind.PUT]: 'put',
  [KeyChange_Kind.DELETE]: 'delete',
  [KeyChange_Kind.LEASE_END]: 'lease_end',
};

/** Explains why the output has no older changes. Empty if it shows the whole history. */
function historyFooter(count: number, { more, compactRevision, unsearchedRevision }: HistoryEnd): string {
  if (more) return 'there may be older changes: --limit 0 shows all\n';
  if (unsearchedRevision > 0) {
    const bound = `only its last ${MAX_SEARCHED_REVISIONS} revisions are, and from version 3.5.13 on`;
    return `etcd was not searched up to revision ${unsearchedRevision} (${bound}): \`watch --rev\` shows older changes\n`;
  }
  if (compactRevision > 0) return `older changes were compacted at revision ${compactRevision}\n`;
  return count === 0 ? 'no changes\n' : '';
}

function changeRow(change: KeyChange, { hex, withKeys, isMasked }: ChangeOptions): string[] {
  const { revision, origin, key } = change;
  const format = hex ? hexBytes : goQuote;
  return [
    String(revision),
    origin === undefined ? 'unknown time' : localTime(origin.timeMs),
    origin === undefined ? 'unknown author' : authorText(namedAuthor(origin)),
    ...(withKeys ? [hex ? hexBytes(key) : quotedIfNeeded(key)] : []),
    describeChange(change, format, isMasked(key)),
  ];
}

function namedAuthor(origin: ChangeOrigin): NamedAuthor {
  return {
    ...origin,
    isInternal: origin.byMember,
    member: origin.memberName || `member ${hexId(origin.member)}`,
  };
}

/** Formats a time in the local time zone, such as `2026-12-23 03:12:07`. */
function localTime(unixMs: number): string {
  // Sweden writes dates as in ISO 8601.
  return new Date(unixMs).toLocaleString('sv-SE');
}

function describeChange(
  { kind, value, previousValue }: KeyChange,
  format: (bytes: Buffer) => string,
  isMasked: boolean,
): string {
  const { before, after } = isMasked
    ? { before: previousValue && MASK, after: MASK }
    : excerpts(previousValue, value, format);
  if (kind === KeyChange_Kind.PUT) return before === undefined ? `created: ${after}` : `${before} → ${after}`;
  const deleted = kind === KeyChange_Kind.LEASE_END ? 'deleted (lease ended)' : 'deleted';
  return before === undefined ? deleted : `${deleted}: ${before}`;
}
