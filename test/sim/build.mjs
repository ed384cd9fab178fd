// Bundles the simulator into dist/.sim/, because it runs on its own threads, where the test runner's loader isn't
// available. `npm run check` checks its types.
import { join } from 'node:path';
import { build } from 'rolldown';

await build({
  cwd: join(import.meta.dirname, '../..'),
  input: { main: 'test/sim/main.ts', worker: 'test/sim/worker.ts' },
  external: /^[^./]/,
  platform: 'node',
  // See ../../build.mjs.
  checks: { ineffectiveDynamicImport: false },
  // As deep as src/*/, since files of the package, such as package.json, are found by a relative path.
  output: { dir: 'dist/.sim', sourcemap: true, chunkFileNames: '[name].js' },
});
