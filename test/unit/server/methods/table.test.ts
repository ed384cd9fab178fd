import { Client, credentials, type ServiceDefinition, type ServiceError } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { ClusterViewService } from '../../../../src/proto/generated/cluster_view.ts';
import { ElectionService } from '../../../../src/proto/generated/etcd_election.ts';
import { LockService } from '../../../../src/proto/generated/etcd_lock.ts';
import * as etcd from '../../../../src/proto/generated/etcd_rpc.ts';
import { HealthService } from '../../../../src/proto/generated/grpc_health.ts';
import { HistoryService } from '../../../../src/proto/generated/history.ts';
import { RenderService } from '../../../../src/proto/generated/render.ts';
import { ClientApi } from '../../../../src/server/client-api.ts';
import { PATHS, PREFIXES } from '../../../../src/server/json-gateway/paths.ts';
import { createMethodTable, type MethodTable } from '../../../../src/server/methods/table.ts';
import { Registry } from '../../../../src/server/metrics-registry/registry.ts';
import { v2Routes } from '../../../../src/server/v2-http/routes.ts';
import { FakeMember } from '../fake-member.ts';

/** The methods of the table that were called, such as `KV.range` or `/health`. */
let called: string[];
let api: ClientApi;
let port: number;
let client: Client;
let table: MethodTable;

/** Replaces each method with one that records the call and throws. */
function stubs<Group extends object>(group: Group, prefix = ''): Group {
  return Object.fromEntries(
    Object.keys(group).map((name) => [
      name,
      () => {
        called.push(prefix + name);
        throw new ConfetdError('unauthenticated', prefix + name);
      },
    ]),
  ) as Group;
}

beforeEach(async () => {
  called = [];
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
      briefStatus: unused,
      wait: unused,
      why: unused,
      pause: unused,
      resume: unused,
      accept: unused,
      refresh: async () => ({ revision: 0, beganAt: 0 }),
      turn: async () => ({ isHeld: false, isWaiting: false }),
      validate: async () => [],
      retry: unused,
      host: unused,
      origins: unused,
      describeChange: unused,
    },
  };
  table = createMethodTable(options);
  api = new ClientApi(options, {
    ...table,
    KV: stubs(table.KV, 'KV.'),
    Watch: stubs(table.Watch, 'Watch.'),
    Lease: stubs(table.Lease, 'Lease.'),
    Cluster: stubs(table.Cluster, 'Cluster.'),
    Maintenance: stubs(table.Maintenance, 'Maintenance.'),
    Auth: stubs(table.Auth, 'Auth.'),
    ClusterView: stubs(table.ClusterView, 'ClusterView.'),
    History: stubs(table.History, 'History.'),
    Lock: stubs(table.Lock, 'Lock.'),
    Health: stubs(table.Health, 'Health.'),
    Election: stubs(table.Election, 'Election.'),
    V2: stubs(table.V2, 'V2.'),
    Render: table.Render && stubs(table.Render, 'Render.'),
    paths: stubs(table.paths),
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
  ClusterViewService,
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
      const entry = `${service.replace('Service', '')}.${name}`;
      expected.push(entry);
      const error = await new Promise<ServiceError>((resolve, reject) => {
        // An empty message is a valid request of every method, and this kind of call suits them all.
        const call = client.makeBidiStreamRequest(path, () => Buffer.alloc(0), responseDeserialize);
        call.on('error', resolve);
        call.on('data', () => reject(new Error(`${path} responded without calling the table`)));
        call.write({});
        call.end();
      });
      expect(error.details, path).toBe(entry);
    }
  }
  expect(expected).toContain('Maintenance.snapshot');
  expect(called).toEqual(expected);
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
        const entry = `${group}.${name}`;
        expected.push(entry);
        const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', body: '{}' });
        expect(response.status, path).toBe(401);
        expect(await response.text(), path).toContain(`"message":"${entry}"`);
      }
    }
  }
  expect(called).toEqual(expected);
});

test('every HTTP path goes through the table', async () => {
  const paths = Object.keys(table.paths);
  expect(paths).toContain('/readyz/render');
  for (const path of paths) expect((await fetch(`http://127.0.0.1:${port}${path}`)).status, path).toBe(500);
  expect(called).toEqual(paths);
});

test('every route of the v2 API goes through the table', async () => {
  for (const { path, verbs } of v2Routes(table, new NodeClock())) {
    for (const verb of verbs) {
      called = [];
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
      // /v2/auth rejects every request, and so calls no method.
      expect(called.length > 0, `${verb} ${path}`).toBe(path !== '/v2/auth/');
    }
  }
});

test('only status methods are available without credentials', () => {
  const { KV, Watch, Lease, Cluster, Maintenance, V2, paths } = table;
  const groups = { KV, Watch, Lease, Cluster, Maintenance, V2, paths };
  const open = Object.entries(groups).flatMap(([group, entries]) =>
    Object.entries(entries).flatMap(([name, entry]) =>
      entry.permission === 'none' ? [`${group} ${name}`] : [],
    ),
  );
  expect(open).toEqual([
    ...['isRemoved', 'statistics', 'actionCounts'].map((name) => `V2 ${name}`),
    ...Object.keys(paths).map((path) => `paths ${path}`),
  ]);
});
