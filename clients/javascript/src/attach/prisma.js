// A Prisma client is too expensive to build for each block, and it batches the queries of unrelated callers unless they
// are in different interactive transactions. All blocks therefore share a second client, and each has such a transaction.
import { invalid } from "../errors.js";
import { Lease, controlOf, resultOf, statementOf } from "./lease.js";
import { leasingPool, wrongPool } from "./pools.js";

/** @typedef {import("./turns.js").Turns} Turns */

const TIMER_MS_MAX = 2 ** 31 - 1;
/** Such an operation can have several statements, which Prisma makes atomic only outside a transaction. */
const WRITES = /^(create|update|upsert|delete)/;

/**
 * Returns a view that calls `check` before each query. The pool cannot do so, because a batch has no single caller.
 * @param {any} client @param {() => void} check @returns {any}
 */
export function checkedPrisma(client, check) {
  /** @type {Map<string | symbol, object>} */ const models = new Map();
  /** @param {any} owner @param {string | symbol} name */
  function checked(owner, name) {
    const member = owner[name];
    if (typeof member !== "function") return member;
    return (/** @type {unknown[]} */ ...args) => {
      check();
      return member.apply(owner, args);
    };
  }
  return new Proxy(client, {
    get(_, name) {
      if (models.has(name)) return models.get(name);
      if (/^\$(transaction|query|execute)/.test(String(name))) return checked(client, name);
      if (name === "$extends") return (/** @type {unknown} */ how) => checkedPrisma(client.$extends(how), check);
      const member = client[name];
      return member?.findUnique ? models.set(name, new Proxy(member, { get: checked })).get(name) : member;
    },
  });
}

/** The lease of the interactive transaction that stands for a block. Its operations take turns, not its statements. */
class BlockLease extends Lease {
  hasBegun = true;
  isStarting = true;
  isUsed = false;
  /** @type {number | undefined} The operations during one element of $transaction([...]). */ #listed;

  /** @param {any[]} args @param {() => Promise<unknown>} perform */
  async run(args, perform) {
    const [sql, values] = statementOf(args);
    if (!this.isStarting) return this.turns.send(sql, values, perform);
    const control = controlOf(sql.toLowerCase());
    if (!control) throw invalid("this version of Prisma is not supported; see the table of libraries in the manual");
    this.isUsed = true;
    this.turns.requireLevel(control.level);
    return resultOf(control.verb);
  }

  /** @param {{operation: string, args: unknown, query: (args: unknown) => Promise<unknown>}} call */
  operate({ operation, args, query }) {
    const work = async () => query(args);
    if (this.#listed === undefined) return WRITES.test(operation) ? this.turns.inSavepoint(work) : this.turns.inTurn(work);
    if (++this.#listed > 1) {
      throw this.turns.guard.forbid("a query that runs concurrently with $transaction([...]) in the same database");
    }
    return work();
  }

  /**
   * Prisma itself would run the list on another connection.
   * @param {PromiseLike<unknown>[]} queries @param {{isolationLevel?: string}} [options]
   */
  async runList(queries, options) {
    this.turns.requireLevel(options?.isolationLevel);
    return this.turns.inSavepoint(async () => {
      const results = [];
      try {
        for (const query of queries) {
          this.#listed = 0;
          results.push(await query);
        }
      } finally {
        this.#listed = undefined;
      }
      return results;
    });
  }
}

export class PrismaBlocks {
  #client;
  #isConnected = false;
  /** @type {(() => Lease) | undefined} Gives the transaction that is starting its lease. */ #claim;
  /** @type {Promise<unknown>} Transactions claim their leases one at a time, which needs no I/O. */
  #claimed = Promise.resolve();

  /** @param {any} pool @param {(pool: any) => any} build */
  constructor(pool, build) {
    const refuse = () => {
      throw invalid("a Prisma extension has used its own client inside a block; use Prisma.getExtensionContext(this)");
    };
    // The adapter for MariaDB asks for the server's version when it connects.
    const query = (/** @type {unknown} */ sql) => (this.#isConnected ? refuse() : pool.query(sql));
    this.#client = build(leasingPool(pool, () => (this.#claim ?? refuse)(), { query, execute: refuse }));
  }

  async connect() {
    if (!this.#isConnected) await this.#client.$connect();
    this.#isConnected = true;
  }

  /** @param {any} client @param {Lease} lease @param {unknown} callback @param {unknown} options */
  #transaction(client, lease, callback, options) {
    lease.hasBegun = true; // The pool must not lend it again.
    return new Promise((resolve, reject) => {
      const start = (/** @type {(value?: unknown) => void} */ next) => {
        const claim = (this.#claim = () => {
          if (this.#claim === claim) this.#claim = undefined;
          next();
          return lease;
        });
        (async () => client.$transaction(callback, options))().finally(claim).then(resolve, reject);
      };
      this.#claimed = this.#claimed.then(() => new Promise(start));
    });
  }

  /** @param {Turns} turns @param {Promise<unknown>} ended @returns {Promise<{handle: unknown}>} */
  expose(turns, ended) {
    const lease = new BlockLease(turns);
    /** @param {any} work @param {any} options */
    const inner = (work, options) =>
      typeof work === "function"
        ? this.#transaction(this.#client, new Lease(turns, true), work, options)
        : lease.runList(work, options);
    const client = this.#client.$extends({ query: { $allOperations: lease.operate.bind(lease) } });
    return new Promise((resolve, reject) => {
      const hold = (/** @type {any} */ tx) => {
        if (!lease.isUsed) throw wrongPool();
        lease.isStarting = false;
        resolve({ handle: new Proxy(tx, { get: (_, name) => (name === "$transaction" ? inner : tx[name]) }) });
        return ended;
      };
      this.#transaction(client, lease, hold, { maxWait: turns.terms.patienceMs, timeout: TIMER_MS_MAX }).catch(reject);
    });
  }
}
