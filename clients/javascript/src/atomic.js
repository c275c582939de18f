// Runs a block on the application's own connections, and commits it in all of them or in none.
import { attachedDriverOf } from "./attach/index.js";
import { eitherSignal, unlessAborted } from "./cancel.js";
import { recognizable } from "./conflicts.js";
import { current, currentScope, runIn } from "./context.js";
import { driverOf } from "./drivers.js";
import { AssentError, Mixed, invalid, requireKnown, withoutEffect } from "./errors.js";
import { ormOf } from "./orm/index.js";
import { Member } from "./orm/member.js";
import { withCls } from "./orm/sequelize.js";
import { requireNoTest, requireOutside } from "./outside.js";
import { claimFirst } from "./reserve.js";
import { standIn } from "./standin.js";
import { Unit, WITHIN_MS, completeAll, units } from "./unit.js";
import { checkedTimeLimit } from "./watchdog.js";

/**
 * @typedef {object} AtomicOptions
 * @property {string} [id] The idempotency key. If it has committed or was cancelled, the block does not run.
 * @property {number} [withinMs] How long a prepared branch waits for the commit request. The default is 10,000.
 * @property {"read committed" | "repeatable read" | "serializable"} [isolationLevel] The level in every database.
 * @property {AbortSignal} [signal] Stops the block's statements and rolls them back, unless the commit request
 *   has been sent.
 * @property {number} [timeLimitMs] After this time, the block is rolled back and fails with the reason TIMED_OUT,
 *   unless the commit request has been sent. The default is the client's.
 * @property {import("./unit.js").BlockTransaction | false} [join] The `txn` of the block to join, or false to commit
 *   independently. Without it, a block inside another is refused.
 */
/**
 * @typedef {object} Attempt What retry() learns about one run of a block.
 * @property {Unit} [unit]
 * @property {number} [firstBegan] The monotonicMs() of the first attempt.
 * @property {import("./unit.js").Lessons} [lessons]
 * @property {boolean} [hasRun] Whether the block's function was called.
 */
/**
 * The object that a block receives for a pool, a connection, a Knex instance or an ORM.
 * @template S
 * @typedef {S extends {createQueryRunner: unknown, manager: infer M} ? M
 *   : S extends {getQueryInterface: unknown, transaction(): Promise<infer T>} ? T
 *   : S extends {promise(): infer P} ? Pooled<P> : Pooled<S>} Connection
 */
/**
 * @template S
 * @typedef {S extends {getConnection(): Promise<infer C>} ? C
 *   : S extends {totalCount: number, connect: {(): Promise<infer C>, (callback: never): void}} ? C : S} Pooled
 */

/** @typedef {ReturnType<typeof driversOf>[0]} Source */

const ISOLATION_LEVELS = ["read committed", "repeatable read", "serializable"];

/**
 * Returns the drivers in the order of their names, so that blocks cannot deadlock while they wait for pools.
 * @param {object} sources
 */
export function driversOf(sources) {
  const entries = Object.entries(sources ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  if (entries.length === 0 || Array.isArray(sources) || typeof sources !== "object") {
    throw new TypeError("the first argument must be an object that maps the names of databases to connections");
  }
  const drivers = entries.map(([database, source]) => {
    const library = attachedDriverOf(database, source);
    if (library) return { database, orm: undefined, ...library };
    const orm = ormOf(source);
    return orm ? { database, identity: source, orm, pool: undefined, library: undefined } : { database, orm, ...driverOf(database, source) };
  });
  if (new Set(drivers.map(({ identity }) => identity)).size < drivers.length) {
    throw invalid("the same connection or pool was given for two databases; pass a separate one for each");
  }
  return drivers;
}

/** @param {AtomicOptions} options */
function checked(options) {
  requireKnown(options, "id", "withinMs", "isolationLevel", "signal", "timeLimitMs", "join");
  const { id, withinMs = WITHIN_MS, isolationLevel, signal } = options;
  if (!Number.isInteger(withinMs) || withinMs <= 0) throw new TypeError("withinMs must be a positive integer");
  if (isolationLevel !== undefined && !ISOLATION_LEVELS.includes(isolationLevel)) {
    throw new TypeError(`isolationLevel must be one of: ${ISOLATION_LEVELS.join(", ")}`);
  }
  return { id, withinMs, isolationLevel, signal, timeLimitMs: checkedTimeLimit(options.timeLimitMs) };
}

/** @param {any} source A pool of pg, mysql2 or mariadb, or that of Knex. */
function isClosed(source) {
  return Boolean(source.ending || source._closed || source.closed || source.destroyed);
}

/**
 * Begins one database's part, and returns the object that the block receives for it.
 * @param {Unit} unit @param {Source} driver @param {boolean} hasCompany
 * @param {AtomicOptions} options @param {() => void} onConnection Is called when the wait for the pool is over.
 * @param {string} [first] The first statement, if it is known. @returns {Promise<{handle: unknown}>}
 */
async function begin(unit, driver, hasCompany, { isolationLevel: level, signal }, onConnection, first) {
  const { database } = driver;
  if (driver.orm) {
    const options = level ? { isolationLevel: level.toUpperCase() } : {};
    const member = new Member(unit, driver.identity, database, driver.orm, options, hasCompany);
    member.onConnection = onConnection;
    await unlessAborted(signal, () => member.begun);
    member.requireBegun();
    return member.transaction;
  }
  const opening = driver.open();
  const session = await unlessAborted(signal, () => opening).catch((error) => {
    opening.then((late) => late.release?.()).catch(() => {});
    throw error;
  });
  onConnection();
  if (!unit.guard.open) session.release?.(); // The next step refuses it.
  const part = unit.add(database, driver.dialect, session, hasCompany);
  await part.begin(level, first);
  return session.expose(unit.guard, { level, isDistant: part.database.isDistant, patienceMs: unit.shared.transport.timeoutMs });
}

/**
 * Takes the connections in order, and lets distant databases begin at the same time.
 * @param {Unit} unit @param {Source[]} drivers @param {AtomicOptions} options
 * @param {boolean} hasCompany
 */
async function beginAll(unit, drivers, options, hasCompany) {
  /** @type {Record<string, unknown>} */ const connections = {};
  /** @type {Promise<unknown>[]} */ const begins = [];
  let hasFailed = false;
  for (const driver of drivers) {
    if (hasFailed) break;
    await new Promise((proceed) => {
      const onConnection = () => unit.database(driver.database).isDistant && proceed(undefined);
      const begun = runIn(undefined, () => begin(unit, driver, hasCompany, options, onConnection));
      begins.push(begun);
      unit.sources.set(driver.database, { driver, begun });
      begun.then(
        ({ handle }) => proceed(void (connections[driver.database] = handle)),
        () => {
          unit.hasMissedConnection ||= !isClosed(driver.identity);
          proceed((hasFailed = true));
        },
      );
    });
  }
  await completeAll(begins);
  return connections;
}

/** @type {WeakSet<Unit>} These blocks take no claim, because the block around them may hold the one that they need. */
const independent = new WeakSet();

/**
 * Begins a part of a running block.
 * @param {Unit} unit @param {Source} driver @param {string} [first] Its first statement.
 */
async function beginLate(unit, driver, first) {
  const [wait, isFirst, { database, identity, pool }] = [new AbortController(), unit.sources.size === 0, driver];
  let onConnection = () => {};
  if (isFirst) unit.firstConnection = new Promise((resolve) => (onConnection = () => resolve(undefined)));
  unit.joining.set(database, wait);
  try {
    if (isFirst && pool && pool.size > 1 && !independent.has(unit)) {
      const claimed = claimFirst({ identity, size: pool.size }, [...unit.standIns.values()].filter((each) => each.identity !== identity));
      unit.atClose.push(() => void claimed.then((end) => end()));
      await unlessAborted(wait.signal, () => claimed);
    }
    if (!isFirst) await unlessAborted(wait.signal, async () => unit.firstConnection);
    if (!isFirst) onConnection = unit.limitPoolWait(database, (error) => wait.abort(error));
    const options = { isolationLevel: unit.isolationLevel, signal: wait.signal };
    return await begin(unit, driver, true, options, onConnection, first).catch((error) => {
      unit.hasMissedConnection ||= !unit.ending && !isClosed(identity);
      throw error;
    });
  } finally {
    onConnection();
    unit.joining.delete(database);
  }
}

/** @param {Unit} unit @param {Source} driver */
function addName(unit, { database, identity }) {
  if (unit.names.get(identity) === database) return;
  if (unit.names.has(identity) || [...unit.names.values()].includes(database))
    throw invalid(`the enclosing block has another connection to ${database}; pass the same pool or instance`);
  unit.names.set(identity, database);
}

/**
 * Returns the object that the block receives for a database, and begins that part unless the unit has it.
 * @param {Unit} unit @param {Source} driver @param {string} [first] @returns {Promise<{handle: unknown}>}
 */
async function handleIn(unit, driver, first) {
  const [known, member] = [unit.sources.get(driver.database), unit.members.get(driver.identity)];
  if (known) return known.begun;
  if (unit.owner && unit.owner.source === driver.identity) return unit.owner;
  if (member) return member.begun.then(() => member.transaction);
  const begun = runIn(undefined, () => beginLate(unit, driver, first));
  unit.sources.set(driver.database, { driver, begun });
  return begun;
}

/**
 * Returns the databases that join at their first statement. A block is expected to use its only database.
 * @param {Source[]} drivers
 */
function lazyOnes(drivers) {
  return drivers.length > 1 ? drivers.filter(({ pool }) => pool) : [];
}

/** @param {Unit} unit @param {Source} driver A plain pool. */
function standInFor(unit, driver) {
  const { database, identity, pool } = driver;
  const enter = (/** @type {string | undefined} */ first) =>
    handleIn(unit, driver, first).catch((error) => {
      unit.guard.violation ??= error;
      throw error;
    });
  const handle = unit.standIns.get(database)?.handle ?? standIn(/** @type {any} */ (pool).template, enter, unit.guard);
  unit.standIns.set(database, { identity, size: pool?.size ?? 0, handle });
  return handle;
}

/**
 * Runs a block as a part of another. Nothing can undo only its work, so its failure fails that one too.
 * @template T
 * @param {Unit} unit @param {import("./unit.js").Shared} shared @param {Source[]} drivers
 * @param {(connections: any, txn: import("./unit.js").BlockTransaction) => T | Promise<T>} block
 * @param {AtomicOptions} options @returns {Promise<T>}
 */
function join(unit, shared, drivers, block, { id, isolationLevel = unit.isolationLevel, signal }) {
  const { guard } = unit;
  if (!guard.open) throw guard.forbidLate();
  if (unit.shared !== shared)
    throw guard.refuse("a nested atomic() of another client cannot join this block; use one client, or pass join: false");
  if (id !== undefined) throw guard.refuse("a block that joins another cannot have an id; give it to the outermost block");
  if (isolationLevel !== unit.isolationLevel)
    throw guard.refuse("a block that joins another cannot change its isolation level");
  const scope = currentScope()?.unit === unit ? currentScope() : { unit, inside: [] };
  const [first, ...others] = drivers.map(({ database }) => database);
  for (const database of others) unit.savepoints.note("join", database);
  return unit.runInner(first, async () => {
    /** @type {Record<string, unknown>} */ const connections = {};
    const lazy = lazyOnes(drivers);
    for (const driver of drivers) addName(unit, driver);
    for (const driver of drivers)
      connections[driver.database] = lazy.includes(driver) ? standInFor(unit, driver) : (await handleIn(unit, driver)).handle;
    const run = () => withCls(connections, async () => block(connections, unit.txn));
    const result = await unlessAborted(signal, async () => runIn({ ...current(), scope, level: undefined, isOutside: false }, run));
    if (guard.unsent.length > 0) await unlessAborted(signal, () => Promise.allSettled(guard.unsent));
    return result;
  });
}

/**
 * Looks up the id, because the block may have failed after it has seen the writes of another call with that id. If the
 * lookup fails, the block's error is still true of this call.
 * @param {unknown} error @param {Attempt} attempt
 */
export async function explainFailure(error, { unit, hasRun }) {
  if (!unit?.chosenId || !hasRun || unit.hasRequestedCommit || error instanceof AssentError) return error;
  const found = await unit.lookUp().catch((lookup) => lookup);
  const isDecided = found instanceof Mixed || ["ID_REUSED", "ID_TAKEN"].includes(found?.reason);
  return isDecided ? unit.withOwnId(Object.assign(found, { cause: error })) : error;
}

/**
 * Implements Client.atomic().
 * @template T
 * @param {import("./unit.js").Shared} shared @param {object} sources
 * @param {(connections: any, txn: import("./unit.js").BlockTransaction) => T | Promise<T>} block
 * @param {AtomicOptions} options @param {Attempt} [attempt] With it, an unknown outcome is resolved by its id.
 * @returns {Promise<T>}
 */
export async function atomic(shared, sources, block, options, attempt) {
  const { id, withinMs, isolationLevel, signal: given, timeLimitMs } = checked(options);
  if (typeof block !== "function") throw new TypeError("the second argument of atomic() must be a function");
  if (/GeneratorFunction/.test(Object.prototype.toString.call(block))) {
    throw new TypeError("the block must not be a generator, because its body would run after the commit");
  }
  const drivers = driversOf(sources);
  if (options.join) {
    const outer = units.get(options.join);
    if (!outer) throw new TypeError("join must be false, or the txn of a block");
    return join(outer, shared, drivers, block, options);
  }
  if (options.join !== false) {
    const scope = currentScope();
    if (scope?.rehearse) return scope.rehearse(options, (terms) => join(scope.unit, shared, drivers, block, terms));
    requireOutside("this inner block", "pass the outer block's txn as the option join");
  }
  requireNoTest();
  const unit = Object.assign(new Unit(shared, withinMs, timeLimitMs), { isolationLevel, isRetried: Boolean(attempt) });
  if (options.join === false || current()?.isOutside) independent.add(unit);
  unit.watchdog.began = attempt?.firstBegan ?? unit.watchdog.began;
  unit.lessons = attempt?.lessons ?? {};
  const notes = Object.assign(attempt ?? {}, { unit, hasRun: false });
  const { signal, unlink } = eitherSignal(given, unit.watchdog.expiry);
  if (id !== undefined) unit.txn.id = id;
  let failure;
  try {
    const early = (unit.lessons.early ?? []).filter(({ database }) => !(database in sources));
    const isEarly = (/** @type {Source} */ { database }) => unit.lessons.early?.some((each) => each.database === database);
    const lazy = new Set(lazyOnes(drivers).filter((driver) => !isEarly(driver)));
    const eager = [...drivers.filter((driver) => !lazy.has(driver)), ...early].sort((a, b) => (a.database < b.database ? -1 : 1));
    for (const { identity, database } of [...drivers, ...early]) unit.names.set(identity, database);
    // The id is this application's after all if the block's operations name one of its databases. The commit checks that.
    const unlessTaken = (/** @type {any} */ error) => error?.reason === "ID_TAKEN" || withoutEffect(error);
    if (id !== undefined) await unlessAborted(signal, () => unit.lookUp()).catch(unlessTaken);
    const begun = await beginAll(unit, eager, { isolationLevel, signal }, unit.names.size > 1);
    const handleOf = (/** @type {typeof drivers[0]} */ driver) => begun[driver.database] ?? standInFor(unit, driver);
    const connections = Object.fromEntries(drivers.map((driver) => [driver.database, handleOf(driver)]));
    notes.hasRun = true;
    // The innermost function is async, so that a lazy query that the block returns runs in its context.
    const run = () => runIn({ scope: { unit, inside: [] }, origin: unit }, () => withCls(connections, async () => block(connections, unit.txn)));
    const result = await unlessAborted(signal, () => unit.run(run));
    if (unit.guard.unsent.length > 0) await unlessAborted(signal, () => Promise.allSettled(unit.guard.unsent));
    if (unit.hasOnlyId && unit.guard.open) await unlessAborted(signal, () => handleIn(unit, drivers[0]));
    await unit.commit(signal);
    return result;
  } catch (error) {
    await unit.fail(notes.hasRun ? error : (unit.guard.doom ?? error), given?.aborted && !unit.guard.doom);
    failure = await recognizable(unit.failure?.error);
  } finally {
    unlink?.();
    unit.close();
    await (unit.hooks.length > 0 ? unit.closed().finally(() => unit.runHooks()) : unit.closed());
  }
  throw attempt || !unit.hasUncheckedId || given?.aborted ? failure : await explainFailure(failure, notes);
}
