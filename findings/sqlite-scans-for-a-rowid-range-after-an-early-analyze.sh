#!/usr/bin/env bash
# SQLite of @photostructure/sqlite 1.2.1. Guess: `WHERE rowid > ?` always searches the table's B-tree, whatever the
# statistics say. Seen: after an ANALYZE of a table with one row, the plan is "SCAN t", even when the table has grown to
# 100,000 rows. So reading it page by page takes quadratic time. Needs Node.js and npm.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
npm install --silent --ignore-scripts --prefix . @photostructure/sqlite@1.2.1
node - <<'END'
const db = new (require('@photostructure/sqlite').DatabaseSync)(':memory:');
const plan = () => db.prepare('EXPLAIN QUERY PLAN SELECT key FROM t WHERE rowid > ? ORDER BY rowid LIMIT 128').get(0).detail;
db.exec('CREATE TABLE t (key BLOB UNIQUE, value BLOB); INSERT INTO t VALUES (0, 0)');
const before = plan();
db.exec('ANALYZE; WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 99999) INSERT INTO t SELECT i, i FROM n');
console.log(db.prepare('SELECT sqlite_version() AS version').get().version, { before, after: plan() });
require('assert').deepEqual([before, plan()], ['SEARCH t USING INTEGER PRIMARY KEY (rowid>?)', 'SCAN t']);
END
