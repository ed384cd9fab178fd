import { status as grpcStatus, type sendUnaryData } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { RenderService, RenderStatusResponse } from '../../../../../src/proto/generated/render.ts';
import { confetctl, RunningCommand } from '../../../../support/confetctl.ts';
import { UNKNOWN_TARGET } from '../../../../support/messages.ts';
import { serve, UNREACHABLE } from '../../../client/servers.ts';

const LOCAL = `${process.cwd()}/out/lb.cfg`;
const RESOURCES = [
  { dest: LOCAL, name: 'haproxy' },
  { dest: '/etc/a', name: 'sites[/sites/a]' },
  { dest: '/etc/b', name: 'sites[/sites/b]' },
];

/** Runs confetctl, and returns the files that the daemon was asked to act on. It knows no pause of `notPaused`. */
async function render(args: readonly string[], { hidden = 0, notPaused = '' } = {}) {
  const dests: string[] = [];
  const act = ({ request }: { request: { dest: string } }, done: sendUnaryData<unknown>): void => {
    if (request.dest === notPaused) done({ code: grpcStatus.NOT_FOUND, details: 'not paused' });
    else {
      dests.push(request.dest);
      done(null, { dests: [request.dest], effect: '', keptIn: '' });
    }
  };
  const status = (_call: unknown, done: sendUnaryData<RenderStatusResponse>): void =>
    done(
      null,
      RenderStatusResponse.fromPartial({ resources: RESOURCES, hidden, host: 'lb1', filesKnown: true }),
    );
  const server = await serve([[RenderService, { status, accept: act, retry: act, pause: act, resume: act }]]);
  try {
    return { ...(await confetctl([...args, '--endpoints', server.endpoint])), dests };
  } finally {
    server.stop();
  }
}

test.each(['accept', 'retry', 'pause', 'resume'])(
  '%s takes a path, a relative path or the name of a resource',
  async (verb) => {
    for (const name of [LOCAL, 'out/lb.cfg', 'haproxy'])
      expect(await render([verb, name])).toMatchObject({ exitCode: 0, dests: [LOCAL] });
    expect(await render([verb, 'sites'])).toMatchObject({ exitCode: 0, dests: ['/etc/a', '/etc/b'] });
    expect(await render([verb, 'nginx'])).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(
        String.raw`lb1 +${UNKNOWN_TARGET} nginx; there are:\s+\S+lb.cfg,\s+/etc/a`,
      ),
      dests: [],
    });
  },
);

test('a path that the status may hide from this user is left to the daemon', async () => {
  expect(await render(['retry', '/etc/db'], { hidden: 1 })).toMatchObject({ dests: ['/etc/db'] });
});

test('--local contradicts --hosts', async () => {
  expect(await render(['pause', '--local', '--hosts=*'])).toMatchObject({ exitCode: 128, dests: [] });
});

test('resume fails only if none of the named files was paused', async () => {
  const notPaused = '/etc/a';
  expect(await render(['resume', 'sites'], { notPaused })).toMatchObject({ exitCode: 0, dests: ['/etc/b'] });
  expect(await render(['resume', '/etc/a'], { notPaused })).toMatchObject({ exitCode: 1 });
});

test("a pause reaches every endpoint, names each host, and fails for one that doesn't respond", async () => {
  const paused: string[] = [];
  const start = (host: string) => {
    const status = (_call: unknown, done: sendUnaryData<unknown>) =>
      done(null, RenderStatusResponse.fromPartial({ host, reportedAs: host }));
    const pause = (_call: unknown, done: sendUnaryData<unknown>): void => {
      paused.push(host);
      done(null, {});
    };
    return serve([[RenderService, { status, pause }]]);
  };
  const servers = [await start('a'), await start('b')];
  const endpoints = [UNREACHABLE, ...servers.map(({ endpoint }) => endpoint)].join();
  const result = await confetctl(['pause', '--endpoints', endpoints]);
  for (const server of servers) server.stop();
  expect(paused.sort()).toEqual(['a', 'b']);
  expect(result).toMatchObject({
    exitCode: 1,
    stdout: expect.stringMatching(/^a +paused: .*\nb +paused: .*\nnot asked: any other host/),
    stderr: expect.stringContaining(`${UNREACHABLE}  can't connect`),
  });
});

test('--local uses the local socket, and a daemon that denies access is mentioned', async () => {
  const socket = (path: string, isDenied: boolean) => ({
    path,
    isDenied,
    isTrusted: true,
    owner: () => 'user a',
  });
  const localSockets = async () => [socket('/missing/own', false), socket('/missing/other', true)];
  const argv = ['retry', '--local', '--dial-timeout=50ms'];
  const { stderr } = await new RunningCommand(argv, {}, { localSockets }).result;
  expect(stderr).toMatch(/asking .*missing\/own.*sudo confetctl --endpoints unix:\S+other retry/s);
});
