#!/usr/bin/env bash
# @iarna/toml 3.0.0: a file with CRLF line ends is read only as long as it has no comment.
#
# Guess: TOML allows CRLF wherever it allows LF, so a file that was saved on Windows gives the same table.
# Seen: it does without comments. With one, the parser takes the CR for a control character inside the comment, and
# throws. Version 2.2.5 reads both files.
#
# Needs Node.js and npm. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
npm install --silent --prefix . new@npm:@iarna/toml@3.0.0 old@npm:@iarna/toml@2.2.5
node - <<'END'
const assert = require('node:assert');
const read = (parser, text) => {
  let result;
  try {
    result = JSON.stringify(require(parser).parse(text));
  } catch (error) {
    result = error.message.split('\n')[0];
  }
  console.log(require(`${parser}/package.json`).version, JSON.stringify(text), '->', result);
  return result;
};
assert.equal(read('new', 'a = 1\r\nb = 2\r\n'), '{"a":1,"b":2}');
assert.match(read('new', '# note\r\nb = 2\r\n'), /^Control characters .* are not allowed in comments/);
assert.equal(read('old', '# note\r\nb = 2\r\n'), '{"b":2}');
END
