import type { sendUnaryData } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { KVService, RangeResponse, WatchService } from '../../../../../../src/proto/generated/etcd_rpc.ts';
import { RunningCommand } from '../../../../../support/confetctl.ts';
import { closeLater, header, serve } from '../../../../client/servers.ts';

test('Ctrl-C is not lost if it arrives between reading the leader and watching it', async () => {
  const range = (_call: unknown, callback: sendUnaryData<RangeResponse>): void => {
    running.interrupt();
    callback(null, RangeResponse.fromPartial({ header: header(10) }));
  };
  const server = await serve([
    [KVService, { range }],
    [WatchService, { watch: () => {} }],
  ]);
  closeLater(server);
  const running = new RunningCommand(['--endpoints', server.endpoint, 'elect', '--listen', 'web']);
  expect(await running.result).toEqual({ exitCode: 0, stdout: '', stderr: '' });
});
