import type { sendUnaryData } from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { findScope } from '../../../../../src/cli/confetctl/hosts/scope.ts';
import { Invocation } from '../../../../../src/cli/confetctl/invocation/command.ts';
import type { CliDeps } from '../../../../../src/cli/confetctl/invocation/deps.ts';
import { GLOBAL_FLAGS } from '../../../../../src/cli/confetctl/invocation/globals.ts';
import { parseFlags, resolveSettings } from '../../../../../src/lib/flags/index.ts';
import { NodeClock, NodeRandom } from '../../../../../src/lib/node/index.ts';
import { RenderHostResponse, RenderService } from '../../../../../src/proto/generated/render.ts';
import { RunningCommand } from '../../../../support/confetctl.ts';
import { serve, UNREACHABLE } from '../../../client/servers.ts';

/** Without a response, the server renders no files. */
async function start(response?: Partial<RenderHostResponse>): Promise<string> {
  const host = (_call: unknown, done: sendUnaryData<unknown>) =>
    done(null, RenderHostResponse.fromPartial({ ...response }));
  const server = await serve([[RenderService, response === undefined ? {} : { host }]]);
  onTestFinished(() => server.stop());
  return server.endpoint;
}

async function scopeAt(...endpoints: string[]) {
  const given = parseFlags(GLOBAL_FLAGS, [`--endpoints=${endpoints.join()}`], { interspersed: true });
  const { values } = resolveSettings(GLOBAL_FLAGS, given, { env: {}, envPrefixes: [] });
  const deps: Partial<CliDeps> = { clock: new NodeClock(), random: new NodeRandom(), stdin: process.stdin };
  const invocation = new Invocation([], undefined, values, deps as CliDeps);
  onTestFinished(() => invocation.close());
  const { daemon, store } = await findScope(invocation, { local: false });
  return { hasDaemon: daemon !== undefined, store: store?.globals };
}

test('the only host needs no store, and etcd is no daemon', async () => {
  expect(await scopeAt(await start({ isOnly: true }))).toEqual({ hasDaemon: true, store: undefined });
  const etcd = await start();
  expect(await scopeAt(etcd)).toMatchObject({ hasDaemon: false, store: { endpoints: [etcd] } });
});

test('a member is found among endpoints that are down or render nothing, which remain the store', async () => {
  const endpoints = [UNREACHABLE, await start(), await start({ storeFlags: ['--endpoints=other:1'] })];
  expect(await scopeAt(...endpoints)).toMatchObject({ hasDaemon: true, store: { endpoints } });
});

test('a daemon that only renders names its store and its certificates, but no user', async () => {
  const storeFlags = ['--endpoints=a:1,b:1', '--cacert=/ca', '--cert=/crt', '--key=/key', '--user=root'];
  const { store } = await scopeAt(await start({ isRenderOnly: true, storeFlags }));
  expect(store).toMatchObject({
    endpoints: ['a:1', 'b:1'],
    cacert: '/ca',
    cert: '/crt',
    key: '/key',
    user: '',
  });
});

test.each([
  ['wait --strict', /^Error: 127.0.0.1:2379 belongs to user eve/],
  ['put /a 1 --wait --strict', /^Error: .*belongs to user eve/],
  ['retry too many', /^warning: .*belongs to user eve/],
  [`wait --strict --endpoints=${UNREACHABLE} --dial-timeout=50ms`, /^Error: can't connect/],
])('%s, while a foreign account has the default port', async (line, stderr) => {
  const { result } = new RunningCommand(line.split(' '), {}, { foreignPortOwner: async () => 'user eve' });
  expect((await result).stderr).toMatch(stderr);
});
