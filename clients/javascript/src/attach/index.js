// Lets blocks use a library that accepts a pool. A query joins a block only through the instance that the block
// receives, unless the application has chosen the asynchronous context with ambient().
import { current, currentSnapshots } from "../context.js";
import { driverOf } from "../drivers.js";
import { invalid } from "../errors.js";
import { KYSELY_DERIVATIONS, followDrizzle, followKysely, guardOfClient } from "../inner.js";
import { Lease } from "./lease.js";
import { leasingPool, wrongPool } from "./pools.js";
import { PrismaBlocks } from "./prisma.js";
import { Turns } from "./turns.js";

/** @typedef {(instance: any) => any} Derive Repeats on a block's instance the calls that have derived an instance. */

/** @type {WeakMap<object, {attachment: Attachment, derive: Derive}>} */ const attached = new WeakMap();

/** @param {any} instance */
function originOf(instance) {
  const origin = attached.get(instance);
  return origin ?? (instance?.$replicas ? attached.get(instance.$primary) : undefined);
}

/**
 * Registers an instance, and in turn each one that the application derives from it.
 * @param {any} instance @param {Attachment} attachment @param {Derive} derive
 */
function register(instance, attachment, derive) {
  const isKnown = attached.has(instance);
  attached.set(instance, { attachment, derive });
  if (instance.selectNoFrom && !isKnown) for (const name of KYSELY_DERIVATIONS) noteDerivations(instance, name);
}

/** @param {any} holder The object that has the method. @param {string} name */
function noteDerivations(holder, name) {
  const method = holder[name];
  if (!method) return; // Earlier releases of Kysely have fewer methods.
  /** @this {object} @param {unknown[]} args */
  function value(...args) {
    const [derived, origin] = [method.apply(this, args), attached.get(this)];
    if (origin && derived !== this && derived === Object(derived)) {
      register(derived, origin.attachment, (instance) => origin.derive(instance)[name](...args));
    }
    return derived;
  }
  Object.defineProperty(holder, name, { value, configurable: true, writable: true });
}

/** A pool, and the function that creates a library's instances on it. */
class Attachment {
  /** @type {WeakMap<object, (derive: Derive) => any>} The instances of each block, by its guard. */
  blocks = new WeakMap();
  /** @type {PrismaBlocks | undefined} */ #prisma;

  /** @param {object} pool @param {(pool: any, forBlock: boolean) => any} build */
  constructor(pool, build) {
    this.pool = pool;
    this.build = build;
    this.driver = driverOf("the first argument of attach()", pool, true);
    const original = (this.original = build(pool, false));
    if (!original?.$transaction && !original?.$client && !original?.selectNoFrom) {
      throw new TypeError(
        "the function must return an instance of Prisma 7, Drizzle or Kysely; Prisma 8 is not supported",
      );
    }
    if (!original.$transaction) return;
    this.#prisma = new PrismaBlocks(original, pool, (view) => build(view, true), this.driver.identity);
    noteDerivations(original._originalClient, "$extends");
  }

  /** @param {string} database @param {Derive} derive @returns {Promise<import("../drivers.js").Session>} */
  async open(database, derive) {
    await this.#prisma?.connect();
    /** @type {Turns | undefined} */ let turns;
    const plain = await this.driver.open();
    let settle = () => {};
    const ended = new Promise((resolve) => (settle = () => resolve(undefined)));
    /** @type {import("../drivers.js").Session} */
    const session = {
      ...plain,
      settle,
      isBusy: plain.isBusy ?? (() => Boolean(turns?.running)),
      translate: (error) => this.#translate(error),
      expose: async (guard, terms) => {
        const own = (turns = new Turns(database, this.driver.dialect, session, guard, terms));
        ended.then(() => own.close());
        /** @type {{handle: any}} */ const { handle } = await (this.#prisma?.expose(own, ended) ?? this.#buildFor(own));
        /** @type {WeakMap<Derive, unknown>} */ const instances = new WeakMap();
        const instanceFor = (/** @type {Derive} */ how) => {
          /** @type {any} */ const instance = instances.get(how) ?? how(handle);
          if (instance._originalClient !== handle._originalClient) {
            throw invalid("a Prisma extension must extend the client that it receives, and not another one");
          }
          instances.set(how, instance);
          return instance;
        };
        this.blocks.set(guard, instanceFor);
        return { handle: instanceFor(derive) };
      },
    };
    return session;
  }

  /**
   * Builds a block's instance of Drizzle or Kysely, and checks that it uses the block's connection.
   * @param {Turns} turns
   */
  async #buildFor(turns) {
    let leases = 0;
    const view = leasingPool(this.pool, () => (leases++, new Lease(turns, !this.original.selectNoFrom)));
    const built = this.build(view, true);
    // As in Drizzle's own transactions, reads go to the primary.
    const handle = built.$replicas ? built.$primary : built;
    if (handle.$cache)
      throw invalid("a block cannot use Drizzle's cache; omit it if attach() passes true after the pool");
    if (handle.selectNoFrom) await handle.connection().execute(async () => {});
    if (leases === 0 && handle.$client !== view) throw wrongPool();
    if (handle.$client) handle.$primary ??= handle;
    guardOfClient.set(view, turns.guard);
    if (handle.selectNoFrom) followKysely(turns.guard, handle);
    else followDrizzle(handle);
    return { handle };
  }

  /**
   * Lets the library meet a driver's error, and returns what it throws.
   * @param {unknown} error
   */
  async #translate(error) {
    const raise = () => {
      throw error;
    };
    if (this.original.selectNoFrom) return error;
    try {
      await (this.#prisma?.translate(raise) ?? this.build(leasingPool(this.pool, raise), true).execute("commit"));
      return error;
    } catch (translated) {
      return translated;
    }
  }
}

/** @param {string} database @param {unknown} source @returns {import("../drivers.js").Driver | undefined} */
export function attachedDriverOf(database, source) {
  const origin = originOf(source);
  if (!origin) return undefined;
  const { attachment, derive } = origin;
  return { ...attachment.driver, pool: undefined, library: "attached", open: () => attachment.open(database, derive) };
}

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
export function attach(pool, build) {
  if (!("totalCount" in Object(pool) || "getConnection" in Object(pool)) || typeof build !== "function") {
    throw new TypeError("attach() needs a pool of pg, mysql2 or mariadb, and a function that creates the instance");
  }
  const attachment = new Attachment(pool, build);
  register(attachment.original, attachment, (instance) => instance);
  return attachment.original;
}

/**
 * Returns an object that acts as the block's instance in code that a block calls, and as `instance` elsewhere. It is
 * for frameworks that inject one instance, such as NestJS. It finds the block in the asynchronous context, which a
 * shared queue can give to another request's work.
 * @template {object} T
 * @param {T} instance A result of attach(), or an instance that is derived from one.
 * @returns {T}
 */
export function ambient(instance) {
  const origin = originOf(instance);
  if (!origin) throw new TypeError("ambient() needs a result of attach()");
  const { attachment, derive } = origin;
  /** @returns {any} The tasks that outlive a failed block keep its instance, so that they commit nothing. */
  function chosen() {
    const unit = current()?.scope?.unit;
    const blocks = [...(unit?.isRunning || unit?.failure ? [unit] : []), ...currentSnapshots().reverse()];
    return blocks.map(({ guard }) => attachment.blocks.get(guard)).find(Boolean)?.(derive) ?? instance;
  }
  const proxy = new Proxy(instance, {
    get(_, name) {
      const target = chosen();
      const member = target[name];
      // Kysely's `fn` is a function with properties, which binding would drop.
      const isMethod = typeof member === "function" && name !== "constructor" && Object.keys(member).length === 0;
      return isMethod ? member.bind(target) : member;
    },
  });
  attached.set(proxy, origin);
  return proxy;
}
