export function wrongPool(): import("../errors.js").Refused;
/**
 * Returns a view whose connections are leases.
 * @param {any} pool @param {() => Lease} newLease @param {Record<string, unknown>} [replaced] @returns {any}
 */
export function leasingPool(pool: any, newLease: () => Lease, replaced?: Record<string, unknown> | undefined): any;
export type Lease = import("./lease.js").Lease;
