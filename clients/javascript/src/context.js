// Tracks the transaction that the running code is inside. The scope follows calls and promises only. An
// AsyncLocalStorage would also pass it to sockets and timers, and from those to the callbacks of unrelated requests.

/**
 * @typedef {object} Scope
 * @property {import("./unit.js").Unit} unit
 * @property {object[]} inside The ORM instances whose transaction() callbacks enclose the code.
 */

const SCOPE = Symbol("assent scope");
/** @type {Scope | undefined} */ let current;
/** @type {Promise<void> | undefined} */ let tracking;

/**
 * Loads a module of Node.js late, because the package also runs in browsers.
 * @param {string} name @returns {Promise<any>}
 */
export function builtin(name) {
  const specifier = `node:${name}`;
  const loaded = /** @type {any} */ (globalThis).process?.getBuiltinModule?.(specifier);
  return loaded ? Promise.resolve(loaded) : import(/* webpackIgnore: true */ /* @vite-ignore */ specifier);
}

export function currentScope() {
  return current?.unit.guard.open ? current : undefined;
}

/** Returns the scope of a task that has outlived its transaction, as one does when Promise.all() rejects. */
export function interruptedScope() {
  return current?.unit.interrupted ? current : undefined;
}

/** @template T @param {Scope} scope @param {() => T | Promise<T>} work @returns {Promise<T>} */
export async function runInScope(scope, work) {
  await (tracking ??= builtin("v8").then(({ promiseHooks }) => {
    promiseHooks.createHook({
      init: (/** @type {any} */ promise) => void (current && (promise[SCOPE] = current)),
      before: (/** @type {any} */ promise) => void (current = promise[SCOPE]),
      after: () => void (current = undefined),
    });
  }));
  current = scope;
  try {
    return work();
  } finally {
    current = undefined;
  }
}
