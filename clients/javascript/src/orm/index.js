// Decides to which unit each transaction of TypeORM or Sequelize belongs.
import { currentScope, currentSnapshots, interruptedScope, runIn, trackPermanently } from "../context.js";
import { invalid, requireKnown } from "../errors.js";
import { Unit, units } from "../unit.js";
import { Link, hookFailed, links } from "./link.js";
import { Member } from "./member.js";
import { sequelize } from "./sequelize.js";
import { typeorm } from "./typeorm.js";

/** @typedef {(handle: any) => unknown} Callback */
/** @typedef {{isolationLevel?: string, deferrable?: unknown}} Options */
/** @typedef {(unit: Unit, join: () => Promise<unknown>) => Promise<unknown>} AroundJoin Runs an implicit join. */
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
 * @property {(handle: unknown) => Link | undefined} newLink Is called when the ORM begins a transaction of its own.
 * @property {(options: Options, callback: Callback, native: (body: Callback) => unknown, around?: AroundJoin) =>
 *   unknown} managed Is called in place of transaction() with a callback.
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
    newLink(handle) {
      const scope = currentScope();
      if (scope?.unit.members.has(source) && !scope.inside.includes(source)) {
        throw scope.unit.guard.forbid("a separate transaction in the same database");
      }
      if (!orm.adoption) return undefined;
      const unit = Object.assign(new Unit(orm.adoption.shared), { owner: { source, handle } });
      return new Link(unit, orm.adoption.database, orm.dialect);
    },
    managed(options, callback, native, around = (_, run) => run()) {
      const scope = orm.adoption?.shared.strict ? undefined : (currentScope() ?? interruptedScope());
      // In both ORMs, a transaction() call inside another one of the same instance is independent of it.
      const joins = scope && !scope.inside.includes(source) && (orm.adoption || scope.unit.members.has(source));
      if (!joins) return own(source, orm, callback, native);
      return around(scope.unit, () => join(scope, source, orm, options, callback));
    },
  };
  /** @type {Orm} */ const orm = adapter(source, hooks);
  orms.set(source, orm);
  trackPermanently();
  return orm;
}

/** @param {object} source @param {Orm} orm @param {Callback} callback @param {(body: Callback) => unknown} native */
async function own(source, { adoption }, callback, native) {
  const snapshots = currentSnapshots();
  /** @type {Link | undefined} */ let link;
  try {
    return await native(async (handle) => {
      const owner = (link = links.get(handle));
      if (!owner && adoption) throw hookFailed(adoption.database);
      if (!owner) return callback(handle);
      owner.requireBegun();
      owner.inCallback = owner.isManaged = true;
      try {
        return await runIn({ scope: { unit: owner.unit, inside: [source] }, snapshots }, () => callback(handle));
      } finally {
        owner.inCallback = false;
      }
    });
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
  const context = { scope, snapshots: currentSnapshots() };
  const run = (/** @type {unknown} */ handle) => runIn(context, () => orm.supply(handle, () => callback(handle)));
  const owner = unit.owner?.source === source ? unit.owner : undefined;
  let member = unit.members.get(source);
  if (options.isolationLevel && (member ? options.isolationLevel !== member.options.isolationLevel : owner)) {
    throw unit.guard.forbid("a change of the isolation level");
  }
  if (owner) return unit.runInner(unit.parts[0].database.name, () => run(owner.handle));
  if (member === undefined) {
    const { adoption } = orm;
    if (adoption?.shared !== unit.shared || unit.parts.some((part) => part.database.name === adoption.database)) {
      throw unit.guard.forbid("a transaction of another client, or a second connection to one database,");
    }
    unit.members.set(source, (member = new Member(unit, adoption.database, orm, options, true)));
  } else if (options.deferrable && !member.options.deferrable) {
    throw unit.guard.forbid("the option deferrable in a database that has already joined without it");
  }
  const isNested = inside.includes(source);
  const enclosing = unit.owner && !isNested ? inside.map((each) => unit.members.get(each)?.database) : [];
  unit.guard.nest(member.database, enclosing);
  return member.run(run, scope, isNested);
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
  if (!shared.onePhase) throw new TypeError("adopt() needs a client with the option onePhase: true");
  for (const [database, source] of Object.entries(sources)) {
    const orm = ormOf(source);
    if (!orm) throw new TypeError(`${database} must be a TypeORM DataSource or a Sequelize instance`);
    orm.adoption = { shared, database };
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
