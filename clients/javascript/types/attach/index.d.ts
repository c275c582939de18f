/** @param {string} database @param {unknown} source @returns {import("../drivers.js").Driver | undefined} */
export function attachedDriverOf(database: string, source: unknown): import("../drivers.js").Driver | undefined;
/**
 * Returns an instance of Prisma, Drizzle or Kysely that you can also pass to atomic() and snapshot(), as you can the
 * instances that you derive from it. You still own the pool, and must end it. Throws a TypeError if the pool or the
 * result of `build` is of another kind.
 * @template {object} P
 * @template {object} T
 * @param {P} pool A pool of pg, mysql2 or mariadb.
 * @param {(pool: P, forBlock: boolean) => T} build Creates a new instance on the pool that it receives. It is called
 *   again for blocks, so it must have no other effect.
 * @returns {T}
 */
export function attach<P extends object, T extends object>(pool: P, build: (pool: P, forBlock: boolean) => T): T;
/**
 * Returns an object that acts as the block's instance in code that a block calls, and as `instance` elsewhere. It is
 * for frameworks that inject one instance, such as NestJS. It finds the block in the asynchronous context, which a
 * shared queue can give to another request's work.
 * @template {object} T
 * @param {T} instance A result of attach(), or an instance that is derived from one.
 * @returns {T}
 */
export function ambient<T extends object>(instance: T): T;
/**
 * Repeats on a block's instance the calls that have derived an instance.
 */
export type Derive = (instance: any) => any;
