import { expect, test } from 'vitest';
import {
  codeOf,
  isBug,
  isOutOfSpace,
  messageOf,
  positionOf,
  systemCode,
  systemError,
} from '../../../src/lib/errors.ts';
import { ConfetdError, defer } from '../../../src/lib/index.ts';
import { silentLog } from '../../../src/lib/io/index.ts';
import { toGrpcStatus } from '../../../src/server/grpc/status.ts';
import { toFatalError } from '../../../src/store/member/halt.ts';
import { CorruptionError, isCorruption } from '../../../src/store/mvcc/backend/sqlite/errors.ts';

/** What a caller catches if a block throws `error`, and two disposals fail too. */
function throughDisposals(error: Error): unknown {
  const fail = () => {
    throw systemError('EIO', "can't close");
  };
  try {
    using _first = defer(fail);
    using _second = defer(fail);
    throw error;
  } catch (thrown) {
    expect(thrown).toHaveProperty('name', 'SuppressedError');
    return thrown;
  }
}

test('an error keeps its code, message and position through failing disposals', () => {
  const position = { file: 'a.tmpl', line: 1, column: 2 };
  const thrown = throughDisposals(new ConfetdError('template', 'no such key', { position }));
  expect([codeOf(thrown), messageOf(thrown), positionOf(thrown)]).toEqual([
    'template',
    'no such key',
    position,
  ]);
});

test('a full disk, a bug and a damaged database are recognized through failing disposals', () => {
  const full = throughDisposals(systemError('ENOSPC', 'no space left'));
  expect([systemCode(full), isOutOfSpace(full)]).toEqual(['ENOSPC', true]);
  expect(isBug(throughDisposals(new TypeError('a mistake')))).toBe(true);
  expect(isCorruption(throughDisposals(new CorruptionError('a wrong checksum')))).toBe(true);
});

test('a client and the log of a halted member get the original error', () => {
  const error = new ConfetdError('wal_corrupt', 'the log is damaged');
  expect(toFatalError(throughDisposals(error))).toBe(error);
  expect(toGrpcStatus(throughDisposals(error), silentLog)).toEqual({ code: 15, details: error.message });
});
