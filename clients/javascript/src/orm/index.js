// Decides to which unit each transaction of TypeORM or Sequelize belongs.
import { current, currentScope, currentSnapshots, runIn } from "../context.js";
import { invalid, requireKnown } from "../errors.js";
import { requireNoTest, requireOutside } from "../outside.js";
import { Unit, units } from "../unit.js";
import { Link, hookFailed, links } from "./link.js";
import { Member } from "./member.js";
import { sequelize } from "./sequelize.js";
import { typeorm } from "./typeorm.js";

/** @typedef {(handle: any) => unknown} Callback */
/** @typedef {{isolationLevel?: string}} Options */
/**
 * @typedef {object} OrmTransaction
 * @property {any} handle An EntityManager of TypeORM, or a Transaction of Sequelize.
 * @property {() => Promise<void>} begin
 * @property {() => Promise<void>} commit
 * @property {() => Promise<void>} rollBack
 * @property {() => Promise<void>} [release]
 */
/**
 * @typedef {object} Orm
 * @property {import("../dialects.js").Dialect} dialect
 * @property {(link: Link, options: Options) => OrmTransaction} create
 * @property {(handle: unknown, work: () => unknown) => unknown} supply Makes the handle the ORM's current one, if it
 *   has such a concept.
 * @property {{shared: import("../unit.js").Shared, database: string}} [adoption]
 */
/**
 * @typedef {object} Hooks
 * @property {() => void} admit Is called before the ORM takes a connection for a transaction of its own.
 * @property {(handle: unknown) => Link | undefined} newLink Is called when the ORM begins a transaction of its own.
 * @property {(callback: Callback, native: (body: Callback) => unknown) => unknown} managed
 *   Is called in place of transaction() with a callback.
 */
/** @typedef {(source: any, hooks: Hooks) => Orm} Adapter */

/** @type {WeakMap<object, Orm>} */ const orms = new WeakMap();

/**
 * Installs the adapter if the source is an ORM.
 * @param {any} source @returns {Orm | undefined}
 */
export function ormOf(source) {
  const adapter = source?.createQueryRunner && source.manager ? typeorm : source?.getQueryInterface && sequelize;
  if (!adapter || orms.has(source)) return orms.get(source);
  /** @type {Hooks} */
  const hooks = {
    admit() {
      if (orm.adoption || currentScope()?.unit.names.has(source)) requireOutside("this transaction", "use the client's join()");
      if (orm.adoption) requireNoTest();
    },
    newLink(handle) {
      if (!orm.adoption) return undefined;
      const unit = Object.assign(new Unit(orm.adoption.shared), { owner: { source, handle } });
      unit.names.set(source, orm.adoption.database);
      return new Link(unit, orm.adoption.database, orm.dialect);
    },
    async managed(callback, native) {
      const scope = currentScope();
      if (scope?.rehearse && (orm.adoption || scope.unit.members.has(source)))
        return scope.rehearse({}, () => join({ unit: scope.unit, inside: [] }, source, orm, {}, callback));
      hooks.admit();
      return orm.adoption ? own(source, orm.adoption.database, callback, native) : native(callback);
    },
  };
  /** @type {Orm} */ const orm = adapter(source, hooks);
  orms.set(source, orm);
  return orm;
}

/** @param {object} source @param {string} database @param {Callback} callback @param {(body: Callback) => unknown} native */
async function own(source, database, callback, native) {
  /** @type {any} It gets its unit when the ORM has begun, and also encloses the ORM's hooks before the commit. */
  const scope = { inside: [source] };
  const context = { scope, snapshots: currentSnapshots() };
  /** @type {Link | undefined} */ let link;
  /** @type {Callback} */
  const body = async (handle) => {
    const owner = (link = links.get(handle));
    if (!owner) throw hookFailed(database);
    owner.requireBegun();
    scope.unit = owner.unit;
    owner.inCallback = owner.isManaged = true;
    const inside = { ...context, origin: owner.unit }; // The ORM's hooks after a rollback may write.
    return owner.unit.run(() => runIn(inside, async () => callback(handle))).finally(() => (owner.inCallback = false));
  };
  try {
    return await runIn(context, () => native(body));
  } catch (error) {
    // Both ORMs ignore the errors of a rollback.
    throw link?.isMixed ? link.unit.failure?.error : (link?.unit.watchdog.expiry?.reason ?? error);
  } finally {
    // Sequelize closes the connection, and sends nothing more, after the link has refused its COMMIT or ROLLBACK.
    if (link && !link.unit.ending) await link.end("ROLLBACK").catch(() => {});
    try {
      if (link?.unit.members.size) await link.unit.closed();
    } finally {
      if (link?.unit.hooks.length) await link.unit.runHooks();
    }
  }
}

/**
 * @param {import("../context.js").Scope} scope @param {object} source @param {Orm} orm
 * @param {Options} options @param {Callback} callback
 */
async function join({ unit, inside }, source, orm, options, callback) {
  if (!unit.guard.open) throw unit.guard.forbidLate();
  const scope = { unit, inside: [...inside, source], outer: currentScope() };
  const context = { ...current(), scope, isOutside: false };
  const run = (/** @type {unknown} */ handle) => runIn(context, () => orm.supply(handle, () => callback(handle)));
  const owner = unit.owner?.source === source ? unit.owner : undefined;
  let member = unit.members.get(source);
  if (options.isolationLevel && (member ? options.isolationLevel !== member.options.isolationLevel : owner)) {
    throw unit.guard.forbid("a change of the isolation level");
  }
  if (owner) return unit.runInner(unit.parts[0].database.name, () => run(owner.handle));
  if (member === undefined) {
    const { adoption } = orm;
    if (adoption?.shared !== unit.shared || [...unit.names.values()].includes(adoption.database)) {
      throw unit.guard.forbid("a transaction of another client, or a second connection to one database,");
    }
    member = new Member(unit, source, adoption.database, orm, options, true);
    if (unit.parts.length > 0) member.limitWait();
  }
  return member.run(run, scope, inside.includes(source));
}

/**
 * Implements Client.join().
 * @param {object} outer @param {object} source @param {Callback} callback @param {Options} options
 */
export async function joinExplicitly(outer, source, callback, options) {
  requireKnown(options, "isolationLevel");
  if (typeof callback !== "function") throw new TypeError("the third argument of join() must be a function");
  const link = links.get(outer);
  const unit = link?.isSnapshot ? undefined : (link?.unit ?? units.get(outer));
  if (!unit) throw invalid("join() needs the manager, the object or the txn of an adopted transaction or a block");
  const orm = orms.get(source);
  if (!orm || !(orm.adoption || unit.members.has(source))) throw invalid("pass the instance to adopt() before join()");
  const scope = currentScope();
  const inside = scope?.unit === unit ? [...scope.inside] : unit.owner ? [unit.owner.source] : [];
  if (link && link === unit.members.get(source)) inside.push(source);
  const isolationLevel = options.isolationLevel?.toUpperCase();
  return join({ unit, inside }, source, orm, isolationLevel ? { isolationLevel } : {}, callback);
}

/**
 * Implements Client.adopt().
 * @param {import("../unit.js").Shared} shared @param {object} sources
 */
export function adopt(shared, sources) {
  for (const [database, source] of Object.entries(sources)) {
    const orm = ormOf(source);
    if (!orm) throw new TypeError(`${database} must be a TypeORM DataSource or a Sequelize instance`);
    orm.adoption = { shared, database };
    shared.adopted.add(database);
  }
}

/**
 * Implements Client.txnOf().
 * @param {object} handle
 */
export function txnOf(handle) {
  const unit = links.get(handle)?.unit;
  if (!unit || unit.ending)
    throw invalid("txnOf() needs the manager or the object of an adopted transaction that is open");
  return unit.txn;
}
