/** Replaces a method of a class in this thread; the returned function undoes this. */
export function wrap<T extends object, K extends keyof T>(
  prototype: T,
  name: K,
  decorate: (original: T[K]) => T[K],
): () => void {
  const original = prototype[name];
  if (typeof original !== 'function') throw new Error(`there is no method ${String(name)} to wrap`);
  prototype[name] = decorate(original);
  return () => {
    prototype[name] = original;
  };
}
