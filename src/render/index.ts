/**
 * The part of confetd that replaces confd. It keeps configuration files up to date with the keys of a store, and has
 * services load them.
 *
 * - `confdir/` reads conf.d into resources, each of which names a template, its keys and a destination.
 * - `backends/` supplies snapshots and changes of the keys, from confetd's own store or from another one.
 * - `template/` renders Go templates and Handlebars.
 * - `engine/` decides what to render, and stages, checks, swaps and verifies each file.
 * - `guards/` tells lost keys from deleted ones, for files and hooks.
 * - `service/` reloads the service that reads a file, and verifies that it has loaded it.
 * - `hooks/` runs commands when keys change, and `preview/` renders without writing.
 *
 * Nothing here imports `store/`: the embedded store is one backend among others. This file re-exports the engine,
 * which is where to start reading; the other directories have entry points of their own.
 */

export * from './engine/index.js';
