import { describe, expect, test } from 'vitest';
import { countBadges, gridColumns, gridRows } from '../../../../src/ui/model/grid.ts';
import { failed, host, waitingHost } from './support.ts';

describe('the grid', () => {
  test('has a column for each file, or for each directory if there are many', () => {
    const names = (files: readonly string[]) =>
      gridColumns([host('a', files)]).map(({ group, name }) => [group, name]);
    expect(names(['/etc/nginx/sites/a', '/etc/motd'])).toEqual([
      ['/etc', 'motd'],
      ['/etc/nginx', 'sites/a'],
    ]);
    const many = Array.from({ length: 20 }, (_, at) => `/etc/nginx/sites/${at}`);
    expect(names([...many, '/etc/motd'])).toEqual([
      ['/etc', 'motd'],
      ['/etc/nginx', 'sites/'],
    ]);
    const wide = Array.from({ length: 20 }, (_, at) => `/srv/${at}/conf/a`);
    const columns = gridColumns([host('a', wide, [failed('/srv/9/conf/a')])]);
    expect(columns).toHaveLength(8);
    expect(columns.map(({ name }) => name)).toContain('conf/a');
    expect(columns.some(({ group }) => group === '/srv/9')).toBe(true);
    expect(columns.flatMap(({ files }) => files).sort()).toEqual(wide.sort());
  });

  test('has one column for a file that is in another directory on each host', () => {
    const views = ['a', 'b', 'c'].map((name) => {
      const files = ['1', '2', '3', 'sites/4'].map((file) => `/tmp/try/ui/${name}/${file}`);
      return host(name, files, name === 'b' ? [failed('/tmp/try/ui/b/2')] : []);
    });
    const columns = gridColumns(views);
    expect(columns.map(({ name, count }) => [name, count])).toEqual([
      ['1', 1],
      ['2', 1],
      ['3', 1],
      ['sites/4', 1],
    ]);
    expect(gridRows(views, columns, true).map(({ cells }) => cells[1])).toMatchObject([
      { badge: 'up_to_date', files: ['/tmp/try/ui/a/2'] },
      { badge: 'failed', files: ['/tmp/try/ui/b/2'] },
      { badge: 'up_to_date', files: ['/tmp/try/ui/c/2'] },
    ]);
    expect(gridColumns(views.slice(0, 1))[0]).toMatchObject({ group: '/tmp/try/ui/a', name: '1' });
  });

  test('keeps the different files of hosts apart', () => {
    const views = [host('a', ['/etc/nginx/nginx.conf']), host('b', ['/etc/haproxy/haproxy.cfg'])];
    expect(gridColumns(views).map(({ group }) => group)).toEqual(['/etc/haproxy', '/etc/nginx']);
  });

  test('has one row for hosts in the same state, if there are many', () => {
    const views = Array.from({ length: 50 }, (_, at) =>
      host(`h${at}`, ['/x'], at === 7 ? [failed('/x')] : []),
    );
    const columns = gridColumns(views);
    expect(gridRows(views, columns, false).map((row) => row.hosts.length)).toEqual([1, 49]);
    expect(gridRows(views, columns, true)).toHaveLength(50);
    expect(countBadges(views)).toMatchObject({ up_to_date: 49, failed: 1 });
  });
});

test('a host that waits for a rollout slot counts the files that its truncated report omits', () => {
  expect(countBadges([waitingHost('a', 3)])).toMatchObject({ up_to_date: 1, pending: 3 });
});

test('a host that waits for a rollout slot shares a row with other waiting hosts', () => {
  const views = Array.from({ length: 50 }, (_, at) => waitingHost(`h${at}`));
  expect(gridRows(views, gridColumns(views), false)).toMatchObject([{ badge: 'pending' }]);
});
