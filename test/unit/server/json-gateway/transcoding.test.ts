import { expect, test } from 'vitest';
import {
  AlarmResponse,
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  StatusResponse,
  TxnRequest,
  WatchRequest,
} from '../../../../src/proto/generated/etcd_rpc.ts';
import { RenderStatusResponse } from '../../../../src/proto/generated/render.ts';
import { JsonReader } from '../../../../src/server/json-gateway/json-reader.ts';
import { jsonToProtobuf } from '../../../../src/server/json-gateway/json-to-protobuf.ts';
import { protobufToJson } from '../../../../src/server/json-gateway/protobuf-to-json.ts';

const encode = (type: string, json: string) =>
  jsonToProtobuf(`etcdserverpb.${type}`, new JsonReader(json).next() ?? null);
const text = (type: string, encoded: Uint8Array) => [...protobufToJson(type, encoded)].join('');

test('accepts both spellings of names, numbers as strings, both alphabets of base64, and unknown fields', () => {
  const expected = PutRequest.fromPartial({ key: Buffer.from([0xfb, 0xff]), lease: 7587878787878787878n });
  for (const json of [
    '{"key":"+/8=","lease":7587878787878787878}',
    '{"key":"-_8","lease":" 7587878787878787878","nope":[{}],"value":null}',
    String.raw`{"key":"+/\n8=","lease":"7587878787878787878","prev_kv":false}`,
  ])
    expect(PutRequest.decode(encode('PutRequest', json)), json).toEqual(expected);
  for (const json of ['{"range_end":"YQ==","sort_order":"DESCEND"}', '{"rangeEnd":"YQ","sortOrder":2}'])
    expect(RangeRequest.decode(encode('RangeRequest', json)), json).toEqual(
      RangeRequest.fromPartial({ rangeEnd: Buffer.from('a'), sortOrder: 2 }),
    );
  expect(LeaseGrantRequest.decode(encode('LeaseGrantRequest', '{"TTL":-5,"ID":"null"}'))).toEqual({
    TTL: -5,
    ID: 0n,
  });
  expect(
    WatchRequest.decode(encode('WatchRequest', '{"create_request":{"filters":["NODELETE",0]}}')),
  ).toMatchObject({ requestUnion: { $case: 'createRequest', value: { filters: [1, 0] } } });
});

test('a default value in a oneof selects the field', () => {
  const txn = encode(
    'TxnRequest',
    '{"compare":[{"target":"CREATE","create_revision":"0","result":"NOT_EQUAL"}]}',
  );
  expect(TxnRequest.decode(txn).compare).toMatchObject([
    { target: 1, result: 3, targetUnion: { $case: 'createRevision', value: 0 } },
  ]);
});

const RANGE = '{"key":"YQ==",';
/** The messages of etcd 3.4.23, except for the last two, for which it has none. */
test.each([
  ['PutRequest', '{"key":"not base64!"}', 'illegal base64 data at input byte 3'],
  ['PutRequest', '{"key":"YQ==YQ=="}', 'illegal base64 data at input byte 2'],
  ['PutRequest', '{"key":5}', 'json: cannot unmarshal number into Go value of type []uint8'],
  ['PutRequest', '[1]', 'json: cannot unmarshal array into Go value of type map[string]json.RawMessage'],
  ['PutRequest', '"x"', 'json: cannot unmarshal string into Go value of type map[string]json.RawMessage'],
  ['PutRequest', '{"prev_kv":"true"}', 'json: cannot unmarshal string into Go value of type bool'],
  ['PutRequest', '{"lease":1.5}', 'json: cannot unmarshal number 1.5 into Go value of type int64'],
  ['PutRequest', '{"lease":1e2}', 'json: cannot unmarshal number 1e2 into Go value of type int64'],
  [
    'PutRequest',
    '{"lease":"9223372036854775808"}',
    'json: cannot unmarshal number 9223372036854775808 into Go value of type int64',
  ],
  ['PutRequest', '{"lease":true}', 'json: cannot unmarshal bool into Go value of type int64'],
  ['PutRequest', '{"lease":""}', 'unexpected end of JSON input'],
  ['RangeRequest', `${RANGE}"limit":"x"}`, "invalid character 'x' looking for beginning of value"],
  ['RangeRequest', `${RANGE}"limit":"0x5"}`, "invalid character 'x' after top-level value"],
  [
    'RangeRequest',
    `${RANGE}"sort_order":"toString"}`,
    'unknown value "toString" for enum etcdserverpb.RangeRequest_SortOrder',
  ],
  [
    'RangeRequest',
    `${RANGE}"sort_order":true}`,
    'json: cannot unmarshal bool into Go value of type etcdserverpb.RangeRequest_SortOrder',
  ],
  ['TxnRequest', '{"compare":{}}', 'json: cannot unmarshal object into Go value of type []json.RawMessage'],
  ['TxnRequest', '{"compare":[null]}', 'unexpected null in "compare"'],
  [
    'TxnRequest',
    '{"success":[{"request_put":{},"request_range":{}}]}',
    'oneof etcdserverpb.RequestOp.request is already set',
  ],
])('rejects a %s %s', (type, json, message) => {
  expect(() => encode(type, json)).toThrow(message);
});

test('responses have the names of the .proto file, 64-bit numbers as strings, and no default values', () => {
  const header = { clusterId: 14841639068965178418n, memberId: 1n, revision: 5, raftTerm: 2 };
  expect(
    text(
      'etcdserverpb.AlarmResponse',
      AlarmResponse.encode({ header, alarms: [{ memberID: 1n, alarm: 1 }] }).finish(),
    ),
  ).toBe(
    '{"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"5","raft_term":"2"},"alarms":[{"memberID":"1","alarm":"NOSPACE"}]}',
  );
  const status = StatusResponse.fromPartial({ errors: ['<a>\n', 'b'], isLearner: true, dbSize: 3 });
  expect(text('etcdserverpb.StatusResponse', StatusResponse.encode(status).finish())).toBe(
    String.raw`{"dbSize":"3","errors":["\u003ca\u003e\n","b"],"isLearner":true}`,
  );
  expect(text('etcdserverpb.RangeResponse', Buffer.alloc(0))).toBe('{}');
  const render = RenderStatusResponse.fromPartial({
    histograms: [{ name: 'x', bounds: [0.5, 1], counts: [3, 0] }],
  });
  expect(
    JSON.parse(text('confetdpb.RenderStatusResponse', RenderStatusResponse.encode(render).finish())),
  ).toEqual({
    histograms: [{ name: 'x', bounds: [0.5, 1], counts: ['3', '0'] }],
  });
});

test('a long response is generated in chunks', () => {
  const kvs = Array.from({ length: 20_000 }, (_, number) => ({ key: Buffer.from(`/${number}`) }));
  const chunks = [
    ...protobufToJson(
      'etcdserverpb.RangeResponse',
      RangeResponse.encode(RangeResponse.fromPartial({ kvs })).finish(),
    ),
  ];
  expect(chunks.length).toBeGreaterThan(3);
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(40_000);
  expect(JSON.parse(chunks.join('')).kvs).toEqual(kvs.map(({ key }) => ({ key: key.toString('base64') })));
});
