import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { unmatchedGlobs } from '../../../../src/fleet/hosts/host-pattern.ts';
import { type Control, controlHandler } from '../../../../src/fleet/requests/control.ts';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { RenderStatusResponse, RenderWaitResponse } from '../../../../src/proto/generated/render.ts';

const resources = ['a', 'b'].map((item) => ({ dest: `/${item}`, name: `sites[/${item}]` }));

/** The answer of a host that rejects calls for the file /b with `error`. */
function answer(
  action: Control['action'],
  argument: string | undefined,
  status: Partial<RenderStatusResponse> = {},
  error?: Error,
) {
  const act = async (dest = 'all'): Promise<string[]> => {
    if (dest === '/b' && error !== undefined) throw error;
    return [dest];
  };
  const handler = controlHandler(
    {
      status: async () => RenderStatusResponse.fromPartial({ resources, filesKnown: true, ...status }),
      wait: async () => RenderWaitResponse.fromPartial({}),
      pause: async (dest) => {
        await act(dest);
        return { keptIn: '' };
      },
      resume: act,
      retry: act,
      accept: async (dest) => ({ dests: await act(dest), effect: '' }),
    },
    async () => {},
  );
  return handler(
    {
      hosts: '',
      action,
      ...(argument !== undefined && { target: { argument, path: resolve('/', argument) } }),
    },
    9,
    new AbortController().signal,
  );
}

test('nothing is accepted while the source is lost, but a file can be paused', async () => {
  expect(await answer('accept', '/a', { sourceState: 'lost' })).toBeUndefined();
  expect(await answer('pause', '/a', { sourceState: 'lost' })).toEqual({ state: 'done', text: 'paused: /a' });
});

test('a file that the host lacks is no failure, unless the host may yet get it', async () => {
  expect(await answer('pause', '/c')).toMatchObject({ state: 'absent' });
  expect(await answer('pause', '/c', { filesKnown: false })).toMatchObject({ state: 'failed' });
});

test.each([
  ['notify#1', { hiddenHooks: 1 }, 'accepted: notify#1'],
  ['notify#1', { hiddenHooks: 1, hidden: 1 }, 'accepted: notify#1'],
  ['c', { hiddenHooks: 1, hidden: 1 }, 'accepted: /c'],
  ['/c#1', { hiddenHooks: 1, hidden: 1 }, 'accepted: /c#1'],
  ['migrate', { hiddenHooks: 1 }, 'accepted: migrate'],
  ['notify#1', {}, 'has no file or hook notify#1; there are: /a, /b'],
])('the daemon decides about %s if the user may not read everything: %o', async (argument, status, text) => {
  expect(await answer('accept', argument, status)).toMatchObject({ text });
});

test('a failure says which files of the resource were paused before it', async () => {
  expect(await answer('pause', 'sites', {}, new ConfetdError('data_dir', 'disk full'))).toEqual({
    state: 'failed',
    text: 'disk full; paused: /a',
  });
});

test('a misspelt name is noticed beside names that match', () => {
  expect(unmatchedGlobs('web-*,lv1,!old', ['web-1', 'lb1'])).toEqual(['lv1']);
  expect(unmatchedGlobs('!a', [])).toEqual(['!a']);
});

test('a control without a target concerns everything', async () => {
  expect(await answer('retry', undefined)).toEqual({ state: 'done', text: 'retrying: all' });
  expect(await answer('pause', undefined)).toMatchObject({ text: "paused: this host's files and hooks" });
});
