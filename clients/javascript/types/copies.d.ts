/** @template T @param {string} module @param {T} exports @returns {T} */
export function firstCopy<T>(module: string, exports: T): T;
