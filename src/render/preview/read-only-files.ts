import { ConfetdError } from '../../lib/index.ts';
import type { RenderFiles } from '../disk/index.ts';

/** Methods that only read. All others, including any that are added later, count as writing. */
const READ_METHODS: ReadonlySet<PropertyKey> = new Set<keyof RenderFiles>([
  'resolve',
  'read',
  'list',
  'version',
  'process',
  'isRoot',
  'isRunning',
]);

/** Wraps a file system so that every method that would write throws. */
export function readOnly(files: RenderFiles): RenderFiles {
  return new Proxy(files, {
    get(target, name) {
      if (!READ_METHODS.has(name)) return forbidden(String(name));
      const found: unknown = Reflect.get(target, name, target);
      // Methods are bound to the target, because they access its private fields.
      return typeof found === 'function' ? found.bind(target) : found;
    },
  });
}

function forbidden(method: string): () => Promise<never> {
  return async () => {
    throw new ConfetdError('internal', `a preview was about to ${method} a file: it must not write`);
  };
}
