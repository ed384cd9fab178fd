import { Client, credentials, type ServiceDefinition, type ServiceError } from '@grpc/grpc-js';
import { Registry } from 'prom-client';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ConfetdError } from '../../../../src/lib/errors.js';
import { silentLog } from '../../../../src/lib/io/log.js';
import { NodeClock } from '../../../../src/lib/node/clock.js';
import { ElectionService } from '../../../../src/proto/generated/etcd_election.js';
import { LockService } from '../../../../src/proto/generated/etcd_lock.js';
import * as etcd from '../../../../src/proto/generated/etcd_rpc.js';
import { HealthService } from '../../../../src/proto/generated/grpc_health.js';
import { HistoryService } from '../../../../src/proto/generated/history.js';
import { RenderService } from '../../../../src/proto/generated/render.js';
import { ClientApi } from '../../../../src/server/client-api.js';
import { PATHS, PREFIXES } from '../../../../src/server/json-gateway/paths.js';
import { createMethodTable, type MethodTable } from '../../../../src/server/methods/table.js';
import { v2Routes } from '../../../../src/server/v2-http/routes.js';
import { FakeMember } from '../fake-member.js';

/** `KV.range`, `/health`: what was asked of the table. */
let asked: string[];
let api: ClientApi;
let port: number;
let client: Client;
let table: MethodTable;

/** Methods that record that they were asked, and refuse. */
function standIns<Group extends object>(group: Group, prefix = ''): Group {
  return Object.fromEntries(
    Object.keys(group).map((name) => [
      name,
      () => {
        asked.push(prefix + name);
        throw new ConfetdError('unauthenticated', prefix + name);
      },
    ]),
  ) as Group;
}

beforeEach(async () => {
  asked = [];
  const unused = () => Promise.reject(new Error('not used'));
  const options = {
    member: new FakeMember(),
    clock: new NodeClock(),
    log: silentLog,
    versions: { server: '3.4.23', cluster: '3.4.0' },
    electionTimeoutMs: 1_000,
    registry: new Registry(),
    render: {
      status: unused,
      wait: unused,
      why: unused,
      pause: unused,
      resume: unused,
      accept: unused,
      retry: unused,
      preview: unused,
    },
  };
  table = createMethodTable(options);
  api = new ClientApi(options, {
    ...table,
    KV: standIns(table.KV, 'KV.'),
    Watch: standIns(table.Watch, 'Watch.'),
    Lease: standIns(table.Lease, 'Lease.'),
    Cluster: standIns(table.Cluster, 'Cluster.'),
    Maintenance: standIns(table.Maintenance, 'Maintenance.'),
    Auth: standIns(table.Auth, 'Auth.'),
    History: standIns(table.History, 'History.'),
    Lock: standIns(table.Lock, 'Lock.'),
    Health: standIns(table.Health, 'Health.'),
    Election: standIns(table.Election, 'Election.'),
    V2: standIns(table.V2, 'V2.'),
    Render: table.Render && standIns(table.Render, 'Render.'),
    paths: standIns(table.paths),
  });
  port = (await api.listen('http://127.0.0.1:0', '')).port;
  client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
});
afterEach(async () => {
  client.close();
  await api.close();
});

/** Whatever the generated code has, so that a service or method that is added there is tested too. */
const services = Object.entries({
  ...etcd,
  HealthService,
  HistoryService,
  LockService,
  ElectionService,
  RenderService,
}).filter(
  // The table has no rows for AuthService yet.
  ([name]) => name.endsWith('Service') && name !== 'AuthService',
) as unknown as readonly (readonly [string, ServiceDefinition])[];

test('every method of every service goes through the table', async () => {
  const expected: string[] = [];
  for (const [service, definition] of services) {
    for (const [name, { path, responseDeserialize }] of Object.entries(definition)) {
      const row = `${service.replace('Service', '')}.${name}`;
      expected.push(row);
      const refusal = await new Promise<ServiceError>((resolve, reject) => {
        // An empty message is a valid request of every method, and this kind of call suits them all.
        const call = client.makeBidiStreamRequest(path, () => Buffer.alloc(0), responseDeserialize);
        call.on('error', resolve);
        call.on('data', () => reject(new Error(`${path} answered without asking the table`)));
        call.write({});
        call.end();
      });
      expect(refusal.details, path).toBe(row);
    }
  }
  expect(expected).toContain('Maintenance.snapshot');
  expect(asked).toEqual(expected);
});

test('every method of every service can be called with JSON', async () => {
  const expected: string[] = [];
  for (const [service, definition] of services) {
    if (service === 'HealthService') continue;
    const group = service.replace('Service', '') as keyof typeof PATHS;
    const methods = Object.keys(definition).filter((name) => name !== 'rangeStream');
    expect(Object.keys(PATHS[group] ?? {}).sort(), group).toEqual(methods.sort());
    for (const [name, paths] of Object.entries(PATHS[group])) {
      for (const path of PREFIXES.flatMap((prefix) => paths.map((path: string) => prefix + path))) {
        const row = `${group}.${name}`;
        expected.push(row);
        const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', body: '{}' });
        expect(response.status, path).toBe(401);
        expect(await response.text(), path).toContain(`"message":"${row}"`);
      }
    }
  }
  expect(asked).toEqual(expected);
});

test('every HTTP path goes through the table', async () => {
  const paths = Object.keys(table.paths);
  expect(paths).toContain('/readyz/render');
  for (const path of paths) expect((await fetch(`http://127.0.0.1:${port}${path}`)).status, path).toBe(500);
  expect(asked).toEqual(paths);
});

test('every route of the v2 API goes through the table', async () => {
  for (const { path, verbs } of v2Routes(table, new NodeClock())) {
    for (const verb of verbs) {
      asked = [];
      // Some verbs are only for what is below a directory, others only for the directory.
      for (const suffix of path.endsWith('/') ? ['', '1'] : ['']) {
        const hasBody = verb === 'PUT' || verb === 'POST';
        const response = await fetch(`http://127.0.0.1:${port}${path}${suffix}`, {
          method: verb,
          ...(hasBody ? { body: '{"peerURLs":["http://127.0.0.1:1"]}' } : {}),
          headers: { 'Content-Type': 'application/json' },
        });
        expect(response.ok, `${verb} ${path}${suffix}`).toBe(false);
      }
      // /v2/auth refuses every request, and so calls no method.
      expect(asked.length > 0, `${verb} ${path}`).toBe(path !== '/v2/auth/');
    }
  }
});

test('without credentials, clients can only ask about the state of the service', () => {
  const { KV, Watch, Lease, Cluster, Maintenance, V2, paths } = table;
  const groups = { KV, Watch, Lease, Cluster, Maintenance, V2, paths };
  const open = Object.entries(groups).flatMap(([group, rows]) =>
    Object.entries(rows).flatMap(([name, row]) => (row.permission === 'none' ? [`${group} ${name}`] : [])),
  );
  expect(open).toEqual([
    ...['isRemoved', 'statistics', 'outcomes'].map((name) => `V2 ${name}`),
    ...Object.keys(paths).map((path) => `paths ${path}`),
  ]);
});
