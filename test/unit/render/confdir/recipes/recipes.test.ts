import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readRecipe } from '../../../../../src/render/confdir/recipes/read-recipe.ts';
import {
  findVersionsOnDisk,
  Recipes,
  shippedRecipes,
} from '../../../../../src/render/confdir/recipes/recipes.ts';
import { fillService, readService } from '../../../../../src/render/confdir/recipes/service.ts';
import { openDocument } from '../../../../../src/render/confdir/toml/fields.ts';
import { root, useDirectory } from '../temporary-confdir.ts';

useDirectory();

describe('findVersionsOnDisk', () => {
  test.each([
    ['pg/*/bin', ['pg/9.6/bin', 'pg/17/bin', 'pg/15/bin', 'pg/18/lib', 'pg/old/bin'], ['17', '15', '9.6']],
    ['php*-fpm', ['php8.4-fpm', 'php8.10-fpm', 'php-fpm', 'php8.4-cgi'], ['8.10', '8.4']],
    ['missing/*', [], []],
    ['{new,gone,old}/bin', ['old/bin', 'gone/lib', 'new/bin'], ['new', 'old']],
  ])('finds %s, highest first', (pattern, paths, versions) => {
    for (const path of paths) mkdirSync(join(root, path), { recursive: true });
    expect(findVersionsOnDisk(join(root, pattern))).toEqual(versions);
  });
});

describe('a setting with find', () => {
  test.each([
    [['17'], '"postgresql"', '/srv/key.pem', '17'],
    [[], '"postgresql"', '/srv/key.pem', '15'],
    [['17', '16'], '"postgresql"', '/srv/key.pem', '17'],
    [['17', '16'], '"postgresql"', '/etc/postgresql/16/main/postgresql.conf', '16'],
    [['17', '16'], '"postgresql"', '/etc/postgresql/16/main/conf.d/a.conf', '16'],
    [['17', '16'], '{ name = "postgresql", version = "14" }', '/srv/key.pem', '14'],
  ])('with %j installed, service = %s for %s is version %s', (installed, service, dest, version) => {
    const fields = openDocument(Buffer.from(`service = ${service}`), 'a.toml', [])?.root;
    const recipes = new Recipes(new Map(), () => installed);
    const declaration = fields && readService(fields, { recipes, cwd: '/', env: {}, dests: [dest] });
    expect(declaration && fillService(declaration).spec.unit).toBe(`postgresql@${version}-main.service`);
  });

  test('keeps the default that a custom recipe gives it', () => {
    const base = shippedRecipes.read('postgresql');
    if ('error' in base) throw new Error(base.error);
    const { recipe } = readRecipe(Buffer.from('settings.version = "14"'), 'a.toml', 'postgresql', base);
    const found = new Recipes(new Map([['postgresql', recipe]]), () => ['17']).find('postgresql');
    expect('settings' in found && found.settings.get('version')?.fallback).toBe('14');
  });
});
