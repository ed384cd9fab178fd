/**
 * The two programs, confetd.ts and confetctl.ts: threads and wiring. This is the only directory that connects the store
 * and the renderer, as config/ describes them. Nothing in src/ imports it, so this file exports nothing.
 *
 * - daemon/ starts the daemon's components in order, and closes them in reverse. Start reading at daemon/daemon.ts.
 *   renderer.ts there orders the renderer's shutdown, after which the host may leave the fleet.
 * - commands/ has the commands that run once and exit: `--onetime`, and those that subcommands.ts lists. help.ts has the help,
 *   and complete.ts the shell's completions.
 * - adapters/ implements the dependencies of other directories with this machine, or with the member in this process.
 * - threads/ has the worker threads. The main thread runs the member and serves requests, so work that could block it runs
 *   elsewhere: rendering and hooks, snapshot export and bcrypt. Each has an entry point (thread.ts, listed in
 *   build.ts) and a handle for the main thread (client.ts).
 *
 * Start-up time matters, so each program imports a command's modules only after it has parsed the command line.
 */
export {};
