/**
 * Implements Client.retry().
 * @template T
 * @param {import("./unit.js").Shared} shared @param {object} sources
 * @param {(connections: any, txn: import("./unit.js").BlockTransaction) => T | Promise<T>} block
 * @param {import("./atomic.js").AtomicOptions} options @returns {Promise<T>}
 */
export function retry<T>(shared: import("./unit.js").Shared, sources: object, block: (connections: any, txn: import("./unit.js").BlockTransaction) => T | Promise<T>, options: import("./atomic.js").AtomicOptions): Promise<T>;
export class RetryBudget {
    /** Returns the wait for the next retry, which is infinite if the budget does not allow one. */
    spend(): number;
    earn(): void;
    #private;
}
