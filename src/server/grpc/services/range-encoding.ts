import { runInSlices, type Sliced } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import { KeyValue } from '../../../proto/generated/etcd_kv.ts';
import { RangeResponse } from '../../../proto/generated/etcd_rpc.ts';
import { EMPTY, takeWriter, WireType } from '../../../proto/index.ts';
import { EncodedMessage } from '../call.ts';

/** The field numbers of RangeResponse.kvs and KeyValue.value. */
const KVS_FIELD = 2;
const VALUE_FIELD = 5;

/** A value of this size is sent from the buffer in which the store has returned it. */
const LARGE_VALUE_BYTES = 4 * 1024;
/** Pairs that are encoded in one iteration of the event loop. */
const SLICE_PAIRS = 1_000;

/**
 * Prepares the response to a range for gRPC. The generated encoder would copy a long response several times, and block
 * the event loop meanwhile. A short one is returned as it is.
 */
export function encodeLongRange(
  response: RangeResponse,
  clock: Pick<Clock, 'yield'>,
): RangeResponse | EncodedMessage | Promise<EncodedMessage> {
  const { kvs } = response;
  if (kvs.length <= SLICE_PAIRS && !kvs.some(hasLargeValue)) return response;
  return runInSlices(encodeInParts(response), clock);
}

function hasLargeValue({ value }: KeyValue): boolean {
  return value.length >= LARGE_VALUE_BYTES;
}

/** Fields may have any order in protobuf, so a large value can be the last field of its pair, and a part of its own. */
function* encodeInParts(response: RangeResponse): Sliced<EncodedMessage> {
  const parts: Buffer[] = [];
  let writer = RangeResponse.encode({ ...response, kvs: [] });
  let pairs = 0;
  for (const kv of response.kvs) {
    writer.tag(KVS_FIELD, WireType.LengthDelimited);
    if (hasLargeValue(kv)) {
      const { value } = kv;
      const head = KeyValue.encode({ ...kv, value: EMPTY })
        .tag(VALUE_FIELD, WireType.LengthDelimited)
        .uint32(value.length)
        .finish();
      writer.uint32(head.length + value.length).raw(head);
      parts.push(writer.finish(), value);
      writer = takeWriter();
    } else {
      KeyValue.encode(kv, writer.fork()).join();
    }
    if (++pairs % SLICE_PAIRS === 0) {
      parts.push(writer.finish());
      yield;
      writer = takeWriter();
    }
  }
  parts.push(writer.finish());
  return new EncodedMessage(parts);
}
