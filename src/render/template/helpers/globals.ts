const TIMERS = ['setTimeout', 'setInterval', 'setImmediate'];

/**
 * Runs a synchronous task that calls the user's code. Meanwhile, the functions that would end the process or outlast
 * the render throw, and `console.log` writes to standard error, since standard output may be the rendered file. This
 * catches mistakes; it is no sandbox.
 */
export function withHelperGlobals<T>(task: () => T): T {
  const restore = [
    replace(process, ['exit'], () => forbidden('process.exit: throw an error instead')),
    replace(globalThis, TIMERS, (name) => forbidden(`${name}, since it has to be synchronous`)),
    replace(console, ['log', 'info', 'debug'], () => console.error),
  ];
  try {
    return task();
  } finally {
    for (const undo of restore) undo();
  }
}

/** Returns a function that restores the properties. */
function replace(owner: object, names: readonly string[], substitute: (name: string) => unknown): () => void {
  const originals = Object.fromEntries(
    names.map((name): [string, unknown] => [name, Reflect.get(owner, name)]),
  );
  for (const name of names) Reflect.set(owner, name, substitute(name));
  return () => void Object.assign(owner, originals);
}

function forbidden(what: string): () => never {
  return () => {
    throw new Error(`a helper must not call ${what}`);
  };
}
