import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import * as c from '../../../../src/lib/linux/libc.ts';
import * as kernel from '../../../../src/lib/linux/netlink.ts';

const STRUCTS = {
  'struct flock': c.flock,
  'struct group': c.group,
  'struct passwd': c.passwd,
  'struct sockaddr_in': c.sockaddrIn,
  'struct sockaddr_in6': c.sockaddrIn6,
  'struct ucred': c.ucred,
  siginfo_t: c.siginfo,
  'struct inet_diag_msg': kernel.inetDiagMsg,
  'struct inet_diag_req_v2': kernel.inetDiagReq,
  'struct inet_diag_sockid': kernel.inetDiagSockid,
  'struct nlmsghdr': kernel.nlmsghdr,
  'struct rtattr': kernel.rtattr,
  'struct rtmsg': kernel.rtmsg,
};

const HEADERS = 'fcntl grp netinet/in pwd signal stddef sys/socket linux/inet_diag linux/rtnetlink'.split(
  ' ',
);

function compile(lines: readonly string[]) {
  const input = [...HEADERS.map((name) => `#include <${name}.h>`), ...lines, ''].join('\n');
  return spawnSync('cc', ['-D_GNU_SOURCE', '-fsyntax-only', '-x', 'c', '-'], { input, encoding: 'utf8' });
}

// Needs a C compiler, and the headers of Linux.
test.skipIf(compile([]).status !== 0)('the structures have the layout of those in the C headers', () => {
  const conditions = Object.entries(STRUCTS).flatMap(([struct, { type }]) => [
    `sizeof(${struct}) <= ${type.size}`,
    ...Object.values(type.members ?? {})
      .filter(({ name }) => !name.startsWith('_'))
      .flatMap((member) => [
        `offsetof(${struct}, ${member.name}) == ${member.offset}`,
        `sizeof(((${struct} *)0)->${member.name}) == ${member.type.size}`,
      ]),
  ]);
  expect(conditions).toContain('offsetof(struct ucred, uid) == 4');
  const assertions = conditions.map((condition) => `_Static_assert(${condition}, "${condition}");`);
  expect(compile(assertions)).toMatchObject({ status: 0, stderr: '' });
});

test('no structure is missing from that comparison', () => {
  const declared = Object.values({ ...c, ...kernel }).filter((value) => value instanceof c.Struct);
  expect(declared).toHaveLength(Object.keys(STRUCTS).length);
});

test('what is left out of a structure is zero, and nothing is read beyond the given memory', () => {
  const memory = c.sockaddrIn6.encode({ sin6_port: 0x1234, sin6_addr: Uint8Array.of(1, 2, 3, 4) });
  expect(memory.toString('hex')).toBe('000012340000000001020304'.padEnd(56, '0'));
  expect(() => c.sockaddrIn6.decode(memory.subarray(1))).toThrow(RangeError);
  expect(c.sockaddrIn6.read(memory, 'sin6_port')).toBe(0x1234);
  expect(c.sockaddrIn6.slice(memory, 'sin6_port').toString('hex')).toBe('1234');
  expect(() => c.sockaddrIn6.read(memory.subarray(1), 'sin6_port')).toThrow(RangeError);
});

test('a failed call throws its own error', () => {
  expect(() => c.checked(c.libc.close(-1), "can't close")).toThrow("EBADF: can't close");
});
