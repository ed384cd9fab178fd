import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { RpcError } from '../api/gateway.ts';
import { capitalize } from '../model/text.ts';

export interface AsyncResult<Value> {
  /** The previous value is kept while a new one is loading. */
  readonly value: Value | undefined;
  /** The error message of the last load; '' if it succeeded. */
  readonly error: string;
  /** Whether `value` and `error` belong to the current inputs. */
  readonly isCurrent: boolean;
}

/**
 * Loads a value when a component mounts and whenever one of `inputs` changes, debounced by `delayMs`. If `load` returns
 * an async iterable, each of its values replaces the previous one. The signal aborts when the value is no longer
 * needed.
 */
export function useAsync<Value>(
  load: (signal: AbortSignal) => Promise<Value> | AsyncIterable<Value>,
  inputs: readonly (string | number | boolean | undefined)[],
  delayMs = 0,
): AsyncResult<Value> {
  const inputsKey = JSON.stringify(inputs);
  const state = useSignal({ value: undefined as Value | undefined, error: '', inputsKey: '' });
  useEffect(() => {
    const abort = new AbortController();
    const { signal } = abort;
    const run = async () => {
      try {
        const result = load(signal);
        for await (const value of result instanceof Promise ? [result] : result)
          if (!signal.aborted) state.value = { value, error: '', inputsKey };
      } catch (error) {
        if (!signal.aborted) state.value = { ...state.value, error: errorMessage(error), inputsKey };
      }
    };
    const timer = setTimeout(() => void run(), delayMs);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [inputsKey]);
  const { value, error, inputsKey: loadedKey } = state.value;
  return { value, error, isCurrent: inputsKey === loadedKey };
}

/** The state of an asynchronous action that the user starts with a button. */
export interface Action<Input> {
  readonly isBusy: boolean;
  /** The error message of the last run; '' if it succeeded. */
  readonly error: string;
  readonly run: (input: Input) => void;
}

export function useAction<Input = void>(perform: (input: Input) => Promise<void>): Action<Input> {
  const state = useSignal({ isBusy: false, error: '' });
  const run = async (input: Input) => {
    state.value = { ...state.value, isBusy: true };
    let message = '';
    try {
      await perform(input);
    } catch (error) {
      message = errorMessage(error);
    } finally {
      state.value = { isBusy: false, error: message };
    }
  };
  return { ...state.value, run: (input) => void run(input) };
}

/** Formats a failed request as a sentence. Any other error is a bug in the page, and is rethrown. */
export function errorMessage(error: unknown): string {
  if (!(error instanceof RpcError)) throw error;
  if (error.message.endsWith('required revision has been compacted'))
    return 'That revision is no longer available, because the history was compacted.';
  return `${capitalize(error.message.replace(/^(?:etcdserver|confetd): /, ''))}.`;
}
