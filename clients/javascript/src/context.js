// Tracks the block and the snapshots that the running code is inside. A shared queue or socket can give the context to
// another request's code, so the package uses it only to refuse work. The exceptions are ambient() and rolledBack().

/**
 * @typedef {object} Scope
 * @property {import("./unit.js").Unit} unit
 * @property {object[]} inside The ORM instances whose transaction() callbacks enclose the code.
 * @property {import("./testing.js").Rehearse} [rehearse] The blocks that join a test's transaction go through it.
 * @property {Scope} [outer] The scope in which an inner transaction was called.
 */
/**
 * @typedef {object} Context
 * @property {Scope} [scope]
 * @property {{guard: import("./guard.js").Guard, databases: Map<object, string>, attached: Set<object>}[]} [snapshots]
 * @property {any} [level] The part of a block to which the running operation of Prisma belongs.
 * @property {import("./inner.js").Inner} [inner] The inner transaction that encloses the code.
 * @property {import("./unit.js").Unit} [origin] The block whose function has started the code.
 * @property {boolean} [isOutside] Whether the code has asked to be outside of any block.
 * @property {boolean} [beginsTest]
 */

const { process } = /** @type {any} */ (globalThis);
const hooks = process?.getBuiltinModule?.("node:async_hooks");
const storage = hooks && new hooks.AsyncLocalStorage();

/**
 * Loads a module of Node.js late, because the package also runs in browsers.
 * @param {string} name @returns {Promise<any>}
 */
export function builtin(name) {
  const specifier = `node:${name}`;
  const loaded = process?.getBuiltinModule?.(specifier);
  return loaded ? Promise.resolve(loaded) : import(/* webpackIgnore: true */ /* @vite-ignore */ specifier);
}

/** @returns {Context | undefined} */
export function current() {
  return storage?.getStore();
}

/** Timers and sockets keep the context of a block that has ended, which is then no longer their scope. */
export function currentScope() {
  const scope = current()?.scope;
  return scope?.unit?.isRunning ? scope : undefined;
}

/** Whether the code is left over from a block that has failed. A test's transaction always ends in that way. */
export function outlivesFailure() {
  const { origin, scope } = current() ?? {};
  return origin?.failure !== undefined && !scope?.rehearse;
}

export function currentSnapshots() {
  return current()?.snapshots?.filter(({ guard }) => guard.open) ?? [];
}

/**
 * Runs the work in this context instead of the present one.
 * @template T @param {Context | undefined} context @param {() => T} work @returns {T}
 */
export function runIn(context, work) {
  if (!storage) throw new TypeError("this runtime has no AsyncLocalStorage; run blocks and snapshots in Node.js");
  return storage.run(context, work);
}

/**
 * A driver would call the function in the context in which its socket was opened.
 * @param {(...args: any[]) => unknown} callback
 */
export function inThisContext(callback) {
  const context = current();
  return (/** @type {any[]} */ ...args) => runIn(context, () => callback(...args));
}
