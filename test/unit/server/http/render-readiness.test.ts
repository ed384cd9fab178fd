import { expect, test, vi } from 'vitest';
import {
  HookStatus,
  RenderStatusResponse,
  ResourceStatus,
  type Status,
} from '../../../../src/proto/generated/render.ts';
import type { FileSelection } from '../../../../src/proto/index.ts';
import { formatRenderReadiness } from '../../../../src/server/http/render-readiness.ts';
import { renderReadiness } from '../../../../src/server/methods/http-paths.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { briefOf } from '../../../support/brief-status.ts';
import { blocked, failed, pending, upToDate } from '../../../support/file-status.ts';
import { KEYS_NOT_LOADED, UNKNOWN_DEST } from '../../../support/messages.ts';

const file = (dest: string, status: Status, more: Partial<ResourceStatus> = {}) =>
  ResourceStatus.fromPartial({ dest, status, ...more });

function serving(status: (files?: FileSelection) => Promise<RenderStatusResponse>) {
  const clock = new VirtualClock();
  const briefStatus = async (files?: FileSelection) => {
    const whole = await status(files);
    const brief = briefOf(whole);
    if (files === 'unready') return brief;
    const notableFiles = whole.resources.filter(
      ({ dest }) => typeof files !== 'object' || files.dest === dest,
    );
    return { ...brief, notableFiles };
  };
  const method = renderReadiness({ briefStatus }, clock);
  const get = async (url: string): Promise<[number, string]> => {
    const query = new URL(url, 'http://h').searchParams;
    const reply = formatRenderReadiness(await clock.until(method(query)), query);
    return [reply.status, String(reply.body)];
  };
  return { get, clock, method };
}

function withFiles(resources: readonly ResourceStatus[], more: Partial<RenderStatusResponse> = {}) {
  const status = { sourceState: 'connected', filesKnown: true, ...more, resources: [...resources] };
  return serving(() => Promise.resolve(RenderStatusResponse.fromPartial(status)));
}

test('200 if every file is up to date; ?verbose lists them', async () => {
  const { get } = withFiles([file('/a', upToDate()), file('/b', upToDate())]);
  expect(await get('/readyz/render')).toEqual([200, 'ok\n']);
  expect(await get('/readyz/render?verbose')).toEqual([200, '/a\tup_to_date\n/b\tup_to_date\nok\n']);
  expect(await get('/readyz/render?verbose=0')).toEqual([200, 'ok\n']);
});

test('503 while the source of the keys is lost, because the files may be stale', async () => {
  const lost = { sourceState: 'lost', sourceError: 'cut off\nfrom the leader' };
  const { get } = withFiles([file('/a', upToDate())], lost);
  expect(await get('/readyz/render')).toEqual([503, 'source lost\tsee confetctl status\n']);
  expect(await get('/readyz/render?dest=/a')).toEqual([503, 'source lost\tsee confetctl status\n']);
});

test.each([
  ['HookRunning', 200, 'ok\n'],
  ['HookWaiting', 503, 'hook h#1\tpending\tHookWaiting\n'],
])('a pending hook counts only if it has not reached the store: %s', async (code, ...expected) => {
  const hooks = [HookStatus.fromPartial({ name: 'h#1', status: { ...pending(), reason: { code } } })];
  expect(await withFiles([], { sourceState: 'idle', hooks }).get('/readyz/render')).toEqual(expected);
});

test('503 while conf.d or a template has errors, a line each; with ?dest only for the file that is affected', async () => {
  const configErrors = ['conf.d/x.toml:1:\nbad', 'a.hbs:2: bad'];
  const { get } = withFiles([file('/b', upToDate()), file('/c', failed('c.hbs: missing'))], { configErrors });
  expect(await get('/readyz/render')).toEqual([
    503,
    '/c\tfailed\tCheckFailed\nconfig error\tsee confetctl status\nconfig error\tsee confetctl status\n',
  ]);
  expect(await get('/readyz/render?dest=/c')).toEqual([503, '/c\tfailed\tCheckFailed\n']);
  expect(await get('/readyz/render?dest=/b')).toEqual([200, 'ok\n']);
});

test('503 with a line for each file that is not up to date: path, state and code, never the error', async () => {
  const { get } = withFiles([
    file('/a', upToDate()),
    file('/b', failed('Config check failed: exit 1: one\ntwo\u001b[2J')),
    file('/c', pending('waits')),
    file('/d\n/e', blocked()),
  ]);
  expect(await get('/readyz/render')).toEqual([
    503,
    '/b\tfailed\tCheckFailed\n/c\tpending\tApplying\n/d; /e\tblocked\tTooFewKeys\n',
  ]);
  expect((await get('/readyz/render?verbose'))[1]).toContain('/a\tup_to_date\n/b\tfailed');
});

test('?dest checks only one file; 404 if no resource has that destination', async () => {
  const { get } = withFiles([file('/a b', upToDate()), file('/c', failed('bad'))]);
  expect(await get('/readyz/render?dest=%2Fa+b')).toEqual([200, 'ok\n']);
  expect(await get('/readyz/render?dest=/c')).toEqual([503, '/c\tfailed\tCheckFailed\n']);
  expect(await get('/readyz/render?dest=/none')).toEqual([404, `${UNKNOWN_DEST} /none\n`]);
});

test('503 before the files are known, and if the renderer is busy or has stopped', async () => {
  const starting = withFiles([file('/a', upToDate())], {
    filesKnown: false,
    sourceError: 'connection refused',
  });
  expect(await starting.get('/readyz/render')).toEqual([503, `${KEYS_NOT_LOADED}: see confetctl status\n`]);
  expect(await starting.get('/readyz/render?dest=/a')).toEqual([200, 'ok\n']);
  expect((await starting.get('/readyz/render?dest=/b'))[0]).toBe(503);
  const busy = serving(() => new Promise(() => {}));
  const startMs = busy.clock.monotonicMs();
  expect(await busy.get('/readyz/render')).toEqual([503, 'the renderer does not respond\n']);
  expect(busy.clock.monotonicMs() - startMs).toBe(1_000);
  const gone = serving(() => Promise.reject(new Error('the renderer is not running: EACCES')));
  expect(await gone.get('/readyz/render')).toEqual([503, 'see confetctl status\n']);
});

test('lists at most a thousand files', async () => {
  const { get } = withFiles(Array.from({ length: 3_000 }, (_, at) => file(`/f${at}`, blocked())));
  const [code, body] = await get('/readyz/render');
  const lines = body.trimEnd().split('\n');
  expect([code, lines.length, lines.at(-2)]).toEqual([503, 1_001, 'and 2000 more']);
});

test('a health check asks only for the files that it needs, and shares a request only with checks of the same', async () => {
  const resources = [file('/a', upToDate()), file('/b', blocked())];
  const status = vi.fn<(files?: FileSelection) => Promise<RenderStatusResponse>>(async () =>
    RenderStatusResponse.fromPartial({ resources }),
  );
  const { method } = serving(status);
  const queries = ['', 'dest=/a', '', 'verbose', 'dest=/a'];
  const answers = await Promise.all(queries.map(async (query) => method(new URLSearchParams(query))));
  expect(status.mock.calls.flat()).toEqual(['unready', { dest: '/a' }, 'all']);
  expect(answers).toMatchObject(
    [['/b'], ['/a'], ['/b'], ['/a', '/b'], ['/a']].map((dests) => ({
      notableFiles: dests.map((dest) => ({ dest })),
    })),
  );
});
