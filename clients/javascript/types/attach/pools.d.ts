export function wrongPool(): import("../errors.js").Refused;
/**
 * Returns a view that calls `check` before each use of the server, also through the connections that it lends.
 * @param {any} pool @param {import("./outside.js").Check} check @returns {any}
 */
export function checkedPool(pool: any, check: import("./outside.js").Check): any;
/**
 * Returns a view whose connections are leases.
 * @param {any} pool @param {() => Lease} newLease @param {Record<string, unknown>} [replaced] @returns {any}
 */
export function leasingPool(pool: any, newLease: () => Lease, replaced?: Record<string, unknown> | undefined): any;
export type Lease = import("./lease.js").Lease;
