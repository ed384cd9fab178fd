import { Rig, sourceOf } from './rig.ts';

/** A host whose data directory is lost, with its state: the file is there, the store is new. */
export function wiped(
  keys: Readonly<Record<string, string>> = {},
  options: ConstructorParameters<typeof Rig>[0] = {},
) {
  const rig = new Rig({ source: sourceOf(keys), ...options }).template('x', 'servers: */s/*');
  rig.files.put('/out/x', 'servers: 10.0.0.1');
  return rig;
}
