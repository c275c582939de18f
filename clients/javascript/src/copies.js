// A bundler such as that of Next.js loads the package several times in one process, while the application shares its
// clients among the bundles. All copies therefore export the objects of the first one, and with them share its classes
// and its state.

/** It equals the version in package.json. Different versions share nothing. */
const VERSION = "0.6.0";

/** @template T @param {string} module @param {T} exports @returns {T} */
export function firstCopy(module, exports) {
  const key = Symbol.for(`assent-client ${VERSION} ${module}`);
  if (!(key in globalThis)) Reflect.defineProperty(globalThis, key, { value: exports });
  return /** @type {any} */ (globalThis)[key] ?? exports;
}
