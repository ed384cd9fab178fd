import { expect, test } from 'vitest';
import { runToCompletion } from '../../../../../../src/lib/index.ts';
import { parseActivity } from '../../../../../../src/services/drivers/haproxy/runtime/workers.ts';

// Shortened lines of HAProxy 2.6. Those of 3.4 have more fields after each `fd`.
const stream = (backend: string, front: number, state: number, back: number, more = '') =>
  `0x55f4: proto=tcpv4 src=127.0.0.1:37312 fe=f be=${backend} srv=s ts=00 scf=[8,80h,fd=${front}${more}] scb=[${state},11h,fd=${back}${more}] exp=57s`;
const client = (fd: number, mux = 'H1') =>
  `     ${fd} : st=0x000021(cl heopi) back=0 cflg=0x00000300 fam=ipv4 lport=80 rport=37284 fe=f mux=${mux} xprt=RAW`;
const server = (fd: number, port: number) =>
  `     ${fd} : st=0x010421(cL heOpi) back=1 cflg=0x00000300 fam=ipv4 lport=${port} rport=8001 sv=b/s mux=H1 xprt=RAW`;
const COMMAND =
  '0x7f4f: proto=sockpair src=unix:1 fe=GLOBAL be=<NONE> srv=<none> ts=00 scf=[8,200h,fd=6] scb=[8,1h,fd=-1] exp=';
const parse = (...lines: string[]) => runToCompletion(parseActivity([COMMAND, ...lines].join('\n')));

test('a connection to a server is idle unless a stream uses it, or one with the same port', () => {
  const { idlePorts } = parse(
    stream('b', 10, 8, 11),
    stream('b', 10, 5, 12, ',rex=57s,wex='),
    ...[server(11, 40_001), server(12, 40_002), server(13, 40_003), server(14, 40_001)],
  );
  expect([...idlePorts]).toEqual([40_003]);
});

test('streams wait in their backend, and clients without a stream are undecided until their GOAWAY', () => {
  const activity = parse(
    ...[stream('b', 10, 0, -1), stream('b', 11, 2, -1), stream('<NONE>', 12, 0, -1), stream('b', 13, 9, -1)],
    ...[10, 11, 12, 13, 14].map((fd) => client(fd)),
    client(15, 'H2 .maxid=0 .lastid=-1'),
    client(16, 'H2 .maxid=1 .lastid=2147483647'),
  );
  expect(activity).toMatchObject({
    waiting: new Map([
      ['b', 2],
      ['b/s', 2],
    ]),
    undecided: 3,
    hasClients: true,
  });
});

test("the socket of the command isn't a client", () => {
  const socket = '      7 : st=0x000021(cl heopi) back=0 cflg=0x00000300 fam=unix fe=GLOBAL mux=PASS';
  expect(parse(socket)).toMatchObject({ undecided: 0, hasClients: false });
});

test("a response that isn't understood is no report", () => {
  expect(() => runToCompletion(parseActivity('Permission denied\n'))).toThrow();
  expect(() => parse('0x55f4: proto=tcpv4 fe=f be=b srv=s s0=[8,8h,fd=14] s1=[8,118h,fd=15]')).toThrow();
});
