// Lets blocks use a library that accepts a pool. A query joins a block only through the instance that the block
// receives. The asynchronous context can be another request's, so it only ever causes a refusal.
import { currentScope, currentSnapshots, interruptedScope } from "../context.js";
import { driverOf } from "../drivers.js";
import { invalid } from "../errors.js";
import { Lease } from "./lease.js";
import { checkedPool, leasingPool, wrongPool } from "./pools.js";
import { PrismaBlocks, checkedPrisma } from "./prisma.js";
import { Turns } from "./turns.js";

/** @type {WeakMap<object, (database: string) => import("../drivers.js").Driver>} */
export const attached = new WeakMap();

/** @param {WeakMap<object, string>} blocks The database's name for the guard of each block that uses the instance. */
function requireOutside(blocks) {
  const own = (currentScope() ?? interruptedScope())?.unit.guard;
  const guard = own && blocks.has(own) ? own : currentSnapshots()?.find((each) => blocks.has(each.guard))?.guard;
  if (!guard) return;
  throw guard.refuse(
    `this query of ${blocks.get(guard)} would run outside the block; use the object that the block receives`,
  );
}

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
export function attach(pool, build) {
  if (!("totalCount" in Object(pool) || "getConnection" in Object(pool)) || typeof build !== "function") {
    throw new TypeError("attach() needs a pool of pg, mysql2 or mariadb, and a function that creates the instance");
  }
  const driver = driverOf("the first argument of attach()", pool, true);
  /** @type {WeakMap<object, string>} */ const blocks = new WeakMap();
  const check = () => requireOutside(blocks);
  /** @type {any} */ const plain = build(checkedPool(pool, check), false);
  if (!plain?.$transaction && !plain?.$client && !plain?.selectNoFrom) {
    throw new TypeError("the function must return an instance of Prisma, Drizzle or Kysely");
  }
  /** @type {PrismaBlocks | undefined} */ let prisma;

  /** @param {string} database @returns {Promise<import("../drivers.js").Session>} */
  async function open(database) {
    if (plain.$transaction) await (prisma ??= new PrismaBlocks(pool, (view) => build(view, true))).connect();
    const session = await driver.open();
    let settle = () => {};
    const ended = new Promise((resolve) => (settle = () => resolve(undefined)));
    return {
      ...session,
      settle,
      watchReads() {},
      async expose(guard, terms) {
        const turns = new Turns(database, driver.dialect, session, guard, terms);
        blocks.set(guard, database);
        ended.then(() => turns.close());
        return prisma ? prisma.expose(turns, ended) : buildFor(turns, pool, build);
      },
    };
  }
  const instance = plain.$transaction ? checkedPrisma(plain, check) : plain;
  attached.set(instance, (database) => ({ ...driver, open: () => open(database) }));
  return instance;
}

/**
 * Builds a block's instance of Drizzle or Kysely, and checks that it uses the block's connection.
 * @param {Turns} turns @param {object} pool @param {(pool: any, forBlock: boolean) => any} build
 */
async function buildFor(turns, pool, build) {
  let leases = 0;
  const view = leasingPool(pool, () => (leases++, new Lease(turns)));
  const handle = build(view, true);
  if (handle.$cache || handle.$replicas) {
    throw invalid("a block cannot use Drizzle's cache or replicas; omit them if attach() passes true after the pool");
  }
  if (handle.selectNoFrom) await handle.connection().execute(async () => {});
  if (leases === 0 && handle.$client !== view) throw wrongPool();
  return { handle };
}
