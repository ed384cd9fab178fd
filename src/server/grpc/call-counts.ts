import { Histogram } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { Registry } from '../metrics-registry/registry.ts';
import type { Definition } from './call.ts';
import { codeName } from './status.ts';

/** Upper bounds in seconds, as in etcd. */
const BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** All status codes of gRPC. */
const CODES = Array.from({ length: 17 }, (_, code) => code);

/** The fields of a method's definition from which the labels are derived. */
type CountedMethod = Pick<Definition, 'path' | 'requestStream' | 'responseStream'>;

/** Counts the calls of one method in plain numbers: labels are built when metrics are scraped, not on each call. */
export class MethodCounts {
  readonly labels: Readonly<Record<'grpc_type' | 'grpc_service' | 'grpc_method', string>>;
  readonly byCode = new Map<number, number>();
  readonly durations = new Histogram(BOUNDS);
  started = 0;
  messagesReceived = 0;
  messagesSent = 0;
  readonly #clock: Clock;

  constructor({ path, requestStream, responseStream }: CountedMethod, clock: Clock) {
    this.#clock = clock;
    const [, service = '', method = ''] = path.split('/');
    this.labels = {
      grpc_type: callType(requestStream, responseStream),
      grpc_service: service,
      grpc_method: method,
    };
  }

  /** Counts the start of a call, and returns the start time to pass to {@link ended}. */
  begin(): number {
    this.started++;
    return this.#clock.monotonicMs();
  }

  received(messages = 1): void {
    this.messagesReceived += messages;
  }

  sent(): void {
    this.messagesSent++;
  }

  ended(code: number, startMs: number): void {
    this.byCode.set(code, (this.byCode.get(code) ?? 0) + 1);
    this.durations.observe((this.#clock.monotonicMs() - startMs) / 1000);
  }
}

/** Counts the calls of clients, for the metrics that Go's gRPC servers have. */
export class CallCounts {
  readonly #methods = new Map<string, MethodCounts>();
  readonly #clock: Clock;

  constructor(registry: Registry, clock: Clock) {
    this.#clock = clock;
    const methods = this.#methods;
    const labelNames = ['grpc_type', 'grpc_service', 'grpc_method'];

    const started = { name: 'grpc_server_started_total', help: 'Calls started.', labelNames };
    registry.counter(started, () => [...methods.values()].map((counts) => [counts.started, counts.labels]));
    for (const [direction, field] of [
      ['received', 'messagesReceived'],
      ['sent', 'messagesSent'],
    ] as const) {
      const name = `grpc_server_msg_${direction}_total`;
      registry.counter({ name, help: `Messages ${direction}.`, labelNames }, () =>
        [...methods.values()].map((counts) => [counts[field], counts.labels]),
      );
    }
    const handled = {
      name: 'grpc_server_handled_total',
      help: 'Calls completed, by outcome.',
      labelNames: [...labelNames, 'grpc_code'],
    };
    registry.counter(handled, () =>
      [...methods.values()].flatMap(({ labels, started, byCode }) =>
        // rate() misses the first error unless the series exists before it. Methods that were never called get only the
        // series for OK.
        (started === 0 ? [0] : CODES).map(
          (code) => [byCode.get(code) ?? 0, { ...labels, grpc_code: codeName(code) }] as const,
        ),
      ),
    );
    const handling = {
      name: 'grpc_server_handling_seconds',
      help: 'Duration of calls.',
      labelNames,
    };
    registry.histogram(handling, () =>
      [...methods.values()]
        .filter(({ started }) => started > 0)
        .map((counts) => [counts.durations, counts.labels]),
    );
  }

  /** Returns the counts of a method, and exports its series from now on. */
  of(method: CountedMethod): MethodCounts {
    return this.#methods.getOrInsertComputed(method.path, () => new MethodCounts(method, this.#clock));
  }
}

function callType(requestStream: boolean, responseStream: boolean): string {
  if (requestStream) return responseStream ? 'bidi_stream' : 'client_stream';
  return responseStream ? 'server_stream' : 'unary';
}
