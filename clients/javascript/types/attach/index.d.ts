/**
 * Returns an instance of Prisma, Drizzle or Kysely that you can also pass to atomic() and snapshot(). You still own the
 * pool, and must end it. Throws a TypeError if the pool or the result of `build` is of another kind.
 * @template {object} P
 * @template {object} T
 * @param {P} pool A pool of pg, mysql2 or mariadb.
 * @param {(pool: P, forBlock: boolean) => T} build Creates a new instance on the pool that it receives. It is called
 *   again for blocks, so it must have no other effect.
 * @returns {T}
 */
export function attach<P extends object, T extends object>(pool: P, build: (pool: P, forBlock: boolean) => T): T;
/** @type {WeakMap<object, (database: string) => import("../drivers.js").Driver>} */
export const attached: WeakMap<object, (database: string) => import("../drivers.js").Driver>;
