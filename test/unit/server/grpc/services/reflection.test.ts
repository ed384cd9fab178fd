import { once } from 'node:events';
import { Metadata } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  HealthCheckResponse_ServingStatus,
  HealthService,
} from '../../../../../src/proto/generated/grpc_health.ts';
import {
  type ServerReflectionRequest,
  type ServerReflectionResponse,
  ServerReflectionService,
} from '../../../../../src/proto/generated/grpc_reflection.ts';
import { Harness } from '../../harness.ts';

let harness: Harness;
beforeAll(async () => {
  harness = await Harness.start();
});
afterAll(() => harness.stop());

const { path, requestSerialize, responseDeserialize } = ServerReflectionService.serverReflectionInfo;

async function reflect(
  messageRequest: NonNullable<ServerReflectionRequest['messageRequest']>,
  at: string = path,
): Promise<ServerReflectionResponse['messageResponse']> {
  const call = harness.client.makeBidiStreamRequest(
    at,
    requestSerialize,
    responseDeserialize,
    new Metadata(),
  );
  call.write({ host: '', messageRequest });
  const [response] = (await once(call, 'data')) as [ServerReflectionResponse];
  call.end();
  call.resume();
  await once(call, 'end');
  return response.messageResponse;
}

test.each([path, path.replace('.v1.', '.v1alpha.')])('%s lists all services', async (at) => {
  const response = await reflect({ $case: 'listServices', value: '' }, at);
  const names =
    response?.$case === 'listServicesResponse' ? response.value.service.map(({ name }) => name) : [];
  expect(names.filter((name) => name.startsWith('etcdserverpb.'))).toEqual(
    ['Auth', 'Cluster', 'KV', 'Lease', 'Maintenance', 'Watch'].map((name) => `etcdserverpb.${name}`),
  );
  expect(names).toContain('grpc.health.v1.Health');
  expect(names).toContain('v3lockpb.Lock');
  // Whatever is listed can also be described.
  for (const value of names) {
    const file = await reflect({ $case: 'fileContainingSymbol', value }, at);
    expect(file?.$case, value).toBe('fileDescriptorResponse');
  }
});

test("a symbol's file comes with its imports; an unknown one is an error in the response", async () => {
  const response = await reflect({ $case: 'fileContainingSymbol', value: 'etcdserverpb.KV.Range' });
  const files = response?.$case === 'fileDescriptorResponse' ? response.value.fileDescriptorProto : [];
  expect(files.map((file) => /etcd_\w+\.proto/.exec(file.toString('latin1'))?.[0])).toEqual([
    'etcd_rpc.proto',
    'etcd_auth.proto',
    'etcd_kv.proto',
  ]);
  // The descriptors have etcd's names for enum values.
  expect(files[0]?.includes('DESCEND')).toBe(true);
  for (const value of ['none.proto', 'constructor']) {
    expect(await reflect({ $case: 'fileByFilename', value })).toEqual({
      $case: 'errorResponse',
      value: { errorCode: 5, errorMessage: 'no such file or symbol' },
    });
  }
});

test('the health service reports only on the server as a whole', async () => {
  const Serving = HealthCheckResponse_ServingStatus.Serving;
  expect(await harness.call(HealthService.check, { service: '' })).toEqual({ status: Serving });
  expect(await harness.callError(HealthService.check, { service: 'x' })).toEqual({
    code: 5,
    details: 'unknown service',
  });
  const watch = HealthService.watch;
  const call = harness.client.makeServerStreamRequest(
    watch.path,
    watch.requestSerialize,
    watch.responseDeserialize,
    {
      service: '',
    },
  );
  expect(await once(call, 'data')).toEqual([{ status: Serving }]);
  call.on('error', () => {});
  call.cancel();
});
