// Prisma's clients for blocks. All of them share one engine, in which each block has an interactive transaction.
//
// A client is too expensive to build for each block, so a block borrows one, and receives a view of it that names the
// block. An extension may also query the client on which it was defined. That query runs in the borrowing block if the
// asynchronous context confirms it, and is refused otherwise.
//
// Prisma has no extension point for any of this, so the module wraps the private methods that HOOKS lists.
import { current, currentScope, currentSnapshots, runIn } from "../context.js";
import { invalid } from "../errors.js";
import { callInner } from "../inner.js";
import { checkUse } from "../outside.js";
import { Lease, controlOf, resultOf, statementOf } from "./lease.js";
import { leasingPool, wrongPool } from "./pools.js";

/** @typedef {import("./turns.js").Turns} Turns */
/** @typedef {(client: any, argument: any, proceed: (argument: any, client?: any) => any) => unknown} Hook */

const HOOKS = ["_request", "_executeRequest", "_transactionWithCallback", "_transactionWithArray"];
const PRIVATE_PARTS = ["_engine", "_extensions", "_requestHandler", "_createItxClient", "_createPrismaPromise"];
const TIMER_MS_MAX = 2 ** 31 - 1;
/** Such an operation can have several statements, which Prisma makes atomic only outside a transaction. */
const WRITES = /^(create|update|upsert|delete)/;
/** The property of Prisma's transaction objects that holds a Level. */
const LEVEL = Symbol("assent level");
/** @type {WeakSet<object>} The clients whose methods have been wrapped. */ const hooked = new WeakSet();

function unsupported() {
  return invalid("this version of Prisma is not supported; see the table of libraries in the manual");
}

/**
 * Every client that is derived from this one inherits the hooks.
 * @param {any} client @param {Record<string, Hook>} hooks
 */
function install(client, hooks) {
  const root = client._originalClient;
  if (!HOOKS.every((name) => typeof root?.[name] === "function")) throw unsupported();
  if (!PRIVATE_PARTS.every((name) => root[name] !== undefined)) throw unsupported();
  hooked.add(root);
  for (const [name, hook] of Object.entries(hooks)) {
    const method = root[name];
    /** @this {unknown} @param {unknown} argument */
    function wrapper(argument) {
      const client = this;
      return hook(client, argument, (changed, self) => method.call(self ?? client, changed));
    }
    root[name] = wrapper;
  }
}

/**
 * Returns the interactive transaction to which the client belongs.
 * @param {any} client @returns {any}
 */
function transactionOf(client) {
  let found;
  client._createPrismaPromise(async (/** @type {unknown} */ transaction) => void (found = transaction)).then();
  return found;
}

/** @param {{action: string, args: any}} request @returns {string} A statement of the same kind. */
function sqlFor({ action, args }) {
  return action.endsWith("Raw") ? String(args?.sql ?? args?.[0] ?? "") : WRITES.test(action) ? "UPDATE" : "SELECT";
}

/** @template T @param {Level} level @param {() => T} work */
function runAt(level, work) {
  return runIn({ ...current(), level }, work);
}

/** The block itself, an inner transaction or a list. The operations of one level run one at a time. */
class Level {
  isOpen = true;
  /** @type {Promise<unknown>} */ #last = Promise.resolve();

  /**
   * @param {Block} block @param {{id: string}} transaction Prisma's, in which the statements run.
   * @param {(sql: string) => Promise<unknown>} send @param {Level} [outer]
   */
  constructor(block, transaction, send, outer) {
    this.block = block;
    this.transaction = { ...transaction, kind: "itx", [LEVEL]: this };
    this.send = send;
    this.outer = outer;
  }

  /**
   * An extension's own queries belong to the inner transaction or the list of the operation that it extends.
   * @returns {Level}
   */
  get innermost() {
    /** @type {Level | undefined} */ let found;
    for (let level = current()?.level; level; level = level.outer) {
      if (level.isOpen) found ??= level;
      if (level === this) return found ?? this;
    }
    return this;
  }

  /** @template T @param {() => Promise<T>} work @param {"write" | "level"} [kind] @returns {Promise<T>} */
  run(work, kind) {
    const { turns } = this.block;
    if (!this.outer) return turns.inTurn(kind ? () => turns.inTransaction(work, kind === "write") : work);
    const name = `assent_level_${this.block.savepoints++}`;
    const result = this.#last.then(kind === "level" ? () => turns.inSavepoint(name, this.send, work) : work);
    this.#last = result.catch(() => {});
    return result;
  }

  /** @param {any} client @param {any} request @param {Parameters<Hook>[2]} proceed */
  execute(client, request, proceed) {
    const level = this.innermost;
    const self = Object.create(client, { _requestHandler: { value: this.block.client._requestHandler } });
    const work = async () => {
      // Prisma reports the end of its own transactions, but it does not know of lists.
      if (!level.isOpen && level.transaction.id === this.block.top.transaction.id)
        throw this.block.turns.guard.forbidLate();
      return proceed({ ...request, transaction: level.transaction }, self);
    };
    return level.run(work, WRITES.test(request.action) ? "write" : undefined);
  }

  /**
   * Runs the work in a savepoint, where Prisma itself would use another connection.
   * @template T @param {(level: Level) => Promise<T>} work @returns {Promise<T>}
   */
  nest(work) {
    const level = new Level(this.block, this.transaction, this.send, this);
    return this.run(() => work(level).finally(() => (level.isOpen = false)), "level");
  }

  /**
   * Runs the queries of $transaction([...]) at this level.
   * @param {any[]} queries
   */
  async runList(queries) {
    const { guard, database } = this.block.turns;
    const message = `a list for ${database} has a query of another client; build the list on the block's own client`;
    // A client that does not know the level waits for this lock before it sends anything.
    const lock = { then: (/** @type {unknown} */ _, /** @type {any} */ reject) => reject?.(guard.refuse(message)) };
    const batch = { kind: "batch", lock, [LEVEL]: this };
    const results = [];
    for (const query of queries)
      results.push(await runAt(this, async () => query.requestTransaction?.(batch) ?? query));
    return results;
  }
}

/** The lease of the interactive transaction that stands for a block. Its operations take turns, not its statements. */
class Block extends Lease {
  hasBegun = true;
  /** Whether Prisma has begun the transaction on this lease. */
  isUsed = false;
  savepoints = 0;
  /** @type {any} The level of the block itself, while the transaction is open. */ top;

  /** @param {Turns} turns @param {PrismaBlocks} owner @param {any} client */
  constructor(turns, owner, client) {
    super(turns);
    this.owner = owner;
    this.client = client;
  }

  /** @param {any[]} args @param {() => unknown} [perform] */
  async run(args, perform) {
    const [sql, values] = statementOf(args);
    if (this.top?.isOpen) return this.turns.send(sql, values, perform);
    const control = controlOf(sql.toLowerCase());
    if (!control) throw this.top ? this.turns.guard.forbidLate() : unsupported();
    this.isUsed = true;
    this.turns.requireLevel(control.level);
    return resultOf(control.verb);
  }
}

export class PrismaBlocks {
  /** @type {any} */ #engine;
  /** @type {{client: any, block?: Block}[]} The clients that no block has borrowed. */ #idle = [];
  #isConnected = false;
  /** @type {(() => Lease) | undefined} Gives the transaction that is starting its lease. */ #claim;
  /** @type {Promise<unknown>} Transactions claim their leases one at a time, which needs no I/O. */
  #claimed = Promise.resolve();
  #build;

  /**
   * @param {any} original The application's client. @param {any} pool @param {(pool: any) => any} build
   * @param {object} identity That of the pool's driver.
   */
  constructor(original, pool, build, identity) {
    const refuse = () => {
      throw invalid("a Prisma extension has used the pool itself inside a block; query the client instead");
    };
    // The adapter for MariaDB asks for the server's version when it connects.
    const query = (/** @type {unknown} */ sql) => (this.#isConnected ? refuse() : pool.query(sql));
    const view = leasingPool(pool, () => (this.#claim ?? refuse)(), { query, execute: refuse });
    this.#build = () => build(view);
    // Lazy queries of the application's client run in a block if it passes them to its $transaction([...]).
    install(original, {
      _request: (_, request, proceed) => {
        if (!this.#levelOf(request)) checkUse(identity, sqlFor(request), request.transaction?.kind === "itx");
        return proceed(request);
      },
      _executeRequest: (client, request, proceed) =>
        this.#levelOf(request)?.execute(client, request, proceed) ?? proceed(request),
    });
  }

  /** @param {any} request @returns {Level | undefined} */
  #levelOf({ transaction }) {
    return transaction?.[LEVEL]?.block.owner === this ? transaction[LEVEL] : undefined;
  }

  #newClient() {
    /** @type {{client: any, block?: Block}} */ const loan = { client: this.#build() };
    if (hooked.has(loan.client._originalClient)) throw wrongPool();
    /** @param {any} client @returns {Level} */
    const levelOf = (client) => {
      const level = transactionOf(client)?.[LEVEL] ?? client._extensions.getAllClientExtensions()?.$assent?.();
      if (level) return level.innermost;
      const { block } = loan;
      const running = current()?.level?.block;
      if (running?.client === loan.client) return running.top.innermost;
      const enclosing = [currentScope()?.unit, ...currentSnapshots()];
      if (block?.top && enclosing.some((each) => each?.guard === block.turns.guard)) return block.top;
      throw invalid("a Prisma extension has used its own client outside the block's calls; await that query there");
    };
    install(loan.client, {
      _request: (client, request, proceed) => {
        const level = this.#levelOf(request) ?? levelOf(client);
        return runAt(level.innermost, () =>
          proceed({ ...request, transaction: request.transaction ?? level.transaction }),
        );
      },
      _executeRequest: async (client, request, proceed) => {
        const level = this.#levelOf(request);
        if (level) return level.execute(client, request, proceed);
        throw levelOf(client).block.turns.guard.refuse(
          "a query of the block is in a transaction of another client; use only the object that the block receives",
        );
      },
      _transactionWithArray: async (client, { promises, options }, proceed) => {
        const isValid = promises.every((/** @type {any} */ each) => each?.[Symbol.toStringTag] === "PrismaPromise");
        if (!isValid) return proceed({ promises: [undefined] }); // Prisma explains the mistake.
        const level = levelOf(client);
        level.block.turns.requireLevel(options?.isolationLevel);
        const run = (/** @type {Level} */ list) => list.runList(promises);
        return callInner(level.block.turns.guard, (work) => level.nest(work), [run]);
      },
      _transactionWithCallback: async (client, call, proceed) => {
        const level = levelOf(client);
        const start = (/** @type {any} */ callback) => this.#inner(client, level, { ...call, callback }, proceed);
        return callInner(level.block.turns.guard, start, [call.callback]);
      },
    });
    loan.client._originalClient._engine = this.#engine ??= loan.client._engine;
    return loan;
  }

  /**
   * @param {any} client @param {Level} outer @param {{callback: (client: any) => unknown, options?: any}} call
   * @param {Parameters<Hook>[2]} proceed
   */
  async #inner(client, outer, { callback, options }, proceed) {
    const { block } = outer;
    const isNested = transactionOf(client) !== undefined;
    // An extension begins this one for an operation of an inner transaction or a list, which has the turn.
    if (!isNested && outer !== block.top) {
      block.turns.requireLevel(options?.isolationLevel);
      return outer.nest(async ({ transaction }) => callback(client._createItxClient(transaction, "", { stack: [""] })));
    }
    const lease = new Lease(block.turns);
    const run = async (/** @type {any} */ inner) => {
      const transaction = transactionOf(inner);
      const level = isNested ? outer : new Level(block, transaction, (sql) => lease.run([sql]), block.top);
      transaction[LEVEL] = level;
      try {
        return await callback(inner);
      } finally {
        if (!isNested) level.isOpen = false;
      }
    };
    // The wait for a turn has its own limit.
    const start = () => proceed({ callback: run, options: { ...options, maxWait: TIMER_MS_MAX } });
    return isNested ? start() : this.#withLease(lease, start);
  }

  async connect() {
    if (!this.#engine) this.#idle.push(this.#newClient());
    if (!this.#isConnected) await this.#engine.start();
    this.#isConnected = true;
  }

  /**
   * @param {Lease | (() => never)} lease @param {() => Promise<unknown>} begin It begins a transaction in the engine.
   * @returns {Promise<any>}
   */
  #withLease(lease, begin) {
    if (lease instanceof Lease) lease.hasBegun = true; // The pool must not lend it again.
    return new Promise((resolve, reject) => {
      const start = (/** @type {(value?: unknown) => void} */ next) => {
        const drop = () => {
          if (this.#claim === claim) this.#claim = undefined;
          next();
        };
        const claim = (this.#claim = () => (drop(), lease instanceof Lease ? lease : lease()));
        (async () => begin())().finally(drop).then(resolve, reject);
      };
      this.#claimed = this.#claimed.then(() => new Promise(start));
    });
  }

  /** @param {Lease | (() => never)} lease */
  #begin(lease) {
    const options = { ...this.#engine.config.transactionOptions, maxWait: TIMER_MS_MAX, timeout: TIMER_MS_MAX };
    return this.#withLease(lease, () => this.#engine.transaction("start", {}, options));
  }

  /**
   * Rejects with Prisma's counterpart of a driver's error.
   * @param {() => never} raise
   */
  translate(raise) {
    return this.#begin(raise);
  }

  /** @param {Turns} turns @param {Promise<unknown>} ended @returns {Promise<{handle: unknown}>} */
  async expose(turns, ended) {
    const loan = this.#idle.pop() ?? this.#newClient();
    const block = (loan.block = new Block(turns, this, loan.client));
    const begun = this.#begin(block);
    ended.then(async () => {
      loan.block = undefined;
      this.#idle.push(loan);
      if (block.top) block.top.isOpen = false;
      await begun.then((transaction) => this.#engine.transaction("rollback", {}, transaction)).catch(() => {});
    });
    block.top = new Level(block, await begun, (sql) => turns.send(sql));
    if (!block.isUsed) throw wrongPool();
    const view = loan.client.$extends({ name: "assent", client: { $assent: () => block.top } });
    if (view.$transaction === loan.client.$transaction) return { handle: view };
    // A plugin has wrapped the client in a proxy that replaces this method, and $extends() has dropped the proxy.
    const replaced = (/** @type {unknown[]} */ ...args) => runAt(block.top, () => loan.client.$transaction(...args));
    return { handle: new Proxy(view, { get: (_, name) => (name === "$transaction" ? replaced : view[name]) }) };
  }
}
