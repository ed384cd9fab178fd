import { expect, test } from 'vitest';
import { type DeepPartial, RenderStatusResponse } from '../../../../src/proto/generated/render.ts';
import type { Reason, Warning } from '../../../../src/render/model/index.ts';
import { encodeStatus } from '../../../../src/render/status/encode.ts';
import { listProblems } from '../../../../src/render/status/problem-list.ts';

function file(reason: Reason | undefined, ...warnings: Warning[]) {
  return { dest: '/a', status: encodeStatus({ reason, warnings, appliedRevision: 1 }, { dest: '/a' }) };
}

function listed(status: DeepPartial<RenderStatusResponse>): string[] {
  return listProblems(RenderStatusResponse.fromPartial(status)).map(({ subject, reason }) => {
    expect(reason?.steps).not.toHaveLength(0);
    return `${reason?.severity}${reason?.isError ? ' error' : ''} ${reason?.code} ${subject}`.trim();
  });
}

const nginx = { service: 'nginx', detail: '' };

test.each<[Reason, string]>([
  [{ code: 'ServiceCrashed', ...nginx }, 'critical error'],
  [{ code: 'WriteFailed', errno: 'ENOSPC', detail: '' }, 'critical error'],
  [{ code: 'WriteFailed', errno: 'EACCES', detail: '' }, 'warning error'],
  [{ code: 'EmptyOutput' }, 'warning error'],
  [{ code: 'Paused', all: false, author: 'root', at: 0 }, 'warning'],
  [{ code: 'ReloadLoop', keys: ['/k'] }, 'warning'],
])('the reason %j is listed as %s', (reason, expected) => {
  expect(listed({ resources: [file(reason)] })).toEqual([`${expected} ${reason.code} /a`]);
});

test.each<[Warning, string]>([
  [{ code: 'NotRunning', ...nginx }, 'warning'],
  [{ code: 'NotIncluded', service: 'nginx' }, 'warning'],
  [{ code: 'KeysDeleted', keys: ['/web'], isList: true }, 'warning'],
  [{ code: 'KeysRetained', keys: ['/web'], count: 1 }, 'critical error'],
  [{ code: 'ListInvalid', list: '/web', count: 1 }, 'critical error'],
])('the warning %j is listed as %s', (warning, expected) => {
  expect(listed({ resources: [file(undefined, warning)] })).toEqual([`${expected} ${warning.code} /a`]);
});

test('notes, past events and pending changes are not listed', () => {
  const quiet = file(
    { code: 'Applying' },
    { code: 'NotRunning', ...nginx, isExpected: true },
    { code: 'EditOverwritten', path: '/a.edit' },
    { code: 'KeysDeleted', keys: ['/max-body'] },
    { code: 'CheckSkipped' },
  );
  expect(listed({ resources: [quiet], sourceState: 'connecting' })).toEqual([]);
});

test('hooks, conf.d, the source and the daemon have entries too', () => {
  const status = {
    hooks: [{ name: 'purge', status: file({ code: 'HookHeld', by: '/a', keys: [] }).status }],
    sourceState: 'lost',
    configErrors: ['a.toml:1: …', 'b.toml:1: …'],
    warnings: ['the port is open'],
  };
  expect(listed(status)).toEqual([
    'warning error SourceLost',
    'warning error ConfigInvalid',
    'warning error HookHeld purge',
    'warning HostWarning',
  ]);
});
