import { afterAll, beforeAll, expect, test } from 'vitest';
import { runConfetctl } from '../../support/daemon.ts';
import { type Server, startServer } from './servers.ts';

const ROOT = 'root:r';
const WEB = 'web:w';

/** The responses with which etcd 3.4 denies a request for keys, and any other request. */
const KEY_DENIED =
  '401 {"errorCode":110,"message":"The request requires user authentication","cause":"Insufficient credentials","index":0}';
const DENIED = '401 {"message":"Insufficient credentials"}';

let server: Server & { stop(): Promise<void> };

/** Runs commands of API 3. */
async function administer(...lines: readonly string[]): Promise<void> {
  for (const line of lines)
    expect(await runConfetctl(['--endpoints', server.endpoint, ...line.split(' ')])).toMatchObject({
      code: 0,
    });
}

/** Returns the status and the body, with N for each index. `path` is below /v2. */
async function request(method: string, path: string, login?: string): Promise<string> {
  const response = await fetch(`http://${server.endpoint}/v2${path}`, {
    method,
    headers: login === undefined ? {} : { authorization: `Basic ${btoa(login)}` },
    ...(method === 'PUT' && { body: new URLSearchParams({ value: '1' }) }),
  });
  return `${response.status} ${(await response.text()).trim().replace(/("\w+Index":)\d+/g, '$1N')}`;
}

beforeAll(async () => {
  server = await startServer('confetd');
  await administer(
    `user add ${ROOT}`,
    'user grant-role root root',
    'role add web',
    'role grant-permission web readwrite /web --prefix',
    `user add ${WEB}`,
    'user grant-role web web',
    'auth enable',
  );
}, 60_000);
afterAll(() => server?.stop());

test('a user of the v3 API logs in through v2, and gets the responses of etcd 3.4', async () => {
  const node = '{"key":"/web/a","value":"1","modifiedIndex":N,"createdIndex":N}';
  expect(await request('PUT', '/keys/web/a', WEB)).toBe(`201 {"action":"set","node":${node}}`);
  expect(await request('GET', '/keys/web?recursive=true', WEB)).toBe(
    `200 {"action":"get","node":{"key":"/web","dir":true,"nodes":[${node}],"modifiedIndex":N,"createdIndex":N}}`,
  );
});

test.each([
  ['PUT', '/keys/web/a', 'web:bad', KEY_DENIED],
  ['PUT', '/keys/web/a', undefined, KEY_DENIED],
  ['PUT', '/keys/other', WEB, KEY_DENIED],
  ['GET', '/keys/?recursive=true', WEB, KEY_DENIED],
  ['GET', '/keys/other?wait=true', WEB, KEY_DENIED],
  ['DELETE', '/members/77', WEB, DENIED],
])('%s %s as %s is denied', async (method, path, login, expected) => {
  expect(await request(method, path, login)).toBe(expected);
});

test('not even root disables authentication through v2', async () => {
  expect(await request('DELETE', '/auth/enable', ROOT)).toMatch(/^410 .*v3 API/);
  expect(await request('PUT', '/keys/other')).toBe(KEY_DENIED);
});

test('requests without credentials have the permissions of the user guest', async () => {
  expect(await request('PUT', '/keys/web/guest')).toBe(KEY_DENIED);
  await administer(`--user ${ROOT} user add guest --no-password`, `--user ${ROOT} user grant-role guest web`);
  expect(await request('PUT', '/keys/web/guest')).toMatch(/^201 /);
  expect(await request('PUT', '/keys/other')).toBe(KEY_DENIED);
});
