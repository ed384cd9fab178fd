// node compile.cjs FILE…: writes V8's compiled code of each script to FILE.cache. V8 accepts it only in the same Node.js
// with the same flags.
const { readFileSync, writeFileSync } = require('node:fs');
const { setFlagsFromString } = require('node:v8');
const { Script } = require('node:vm');

for (const file of process.argv.slice(2)) {
  setFlagsFromString(process.env.LAZY ? '--lazy' : '--no-lazy');
  const script = new Script(readFileSync(file, 'latin1'));
  setFlagsFromString('--lazy');
  writeFileSync(`${file}.cache`, script.createCachedData());
}
