// Decides to which unit each transaction of TypeORM or Sequelize belongs.
import { currentScope, interruptedScope, runInScope } from "../context.js";
import { Mixed, invalid } from "../errors.js";
import { Unit } from "../unit.js";
import { Link } from "./link.js";
import { Member } from "./member.js";
import { sequelize } from "./sequelize.js";
import { typeorm } from "./typeorm.js";

/** @typedef {(handle: any) => unknown} Callback */
/** @typedef {{isolationLevel?: string}} Options */
/**
 * @typedef {object} OrmTransaction
 * @property {any} handle An EntityManager of TypeORM, or a Transaction of Sequelize.
 * @property {() => Promise<void>} begin
 * @property {(callback: Callback) => unknown} run
 * @property {() => Promise<void>} commit
 * @property {() => Promise<void>} rollBack
 * @property {() => Promise<void>} [release]
 */
/**
 * @typedef {object} Orm
 * @property {import("../dialects.js").Dialect} dialect
 * @property {(link: Link, options: Options) => OrmTransaction} create
 * @property {{shared: import("../unit.js").Shared, database: string}} [adoption]
 */
/**
 * @typedef {object} Hooks
 * @property {WeakMap<object, Link | undefined>} links The link of each handle.
 * @property {() => Link | undefined} newLink Is called when the ORM begins a transaction of its own.
 * @property {(options: Options, callback: Callback, native: (body: Callback) => unknown) => unknown} managed
 *   Is called in place of transaction() with a callback.
 */
/** @typedef {(source: any, hooks: Hooks) => Orm} Adapter */

/** @type {WeakMap<object, Orm>} */ const orms = new WeakMap();
/** @type {Hooks["links"]} */ const links = new WeakMap();

/**
 * Installs the adapter if the source is an ORM.
 * @param {any} source @returns {Orm | undefined}
 */
export function ormOf(source) {
  const adapter = source?.createQueryRunner && source.manager ? typeorm : source?.getQueryInterface && sequelize;
  if (!adapter || orms.has(source)) return orms.get(source);
  /** @type {Hooks} */
  const hooks = {
    links,
    newLink() {
      const scope = currentScope();
      if (scope?.unit.members.has(source) && !scope.inside.includes(source)) {
        throw scope.unit.guard.forbid("a separate transaction in the same database");
      }
      return orm.adoption && new Link(new Unit(orm.adoption.shared), orm.adoption.database, orm.dialect);
    },
    managed(options, callback, native) {
      const scope = currentScope() ?? interruptedScope();
      // In both ORMs, a transaction() call inside another one of the same instance is independent of it.
      const joins = scope && !scope.inside.includes(source) && (orm.adoption || scope.unit.members.has(source));
      return joins ? join(scope, source, orm, options, callback) : own(source, callback, native);
    },
  };
  /** @type {Orm} */ const orm = adapter(source, hooks);
  orms.set(source, orm);
  return orm;
}

/** @param {object} source @param {Callback} callback @param {(body: Callback) => unknown} native */
async function own(source, callback, native) {
  /** @type {Link | undefined} */ let link;
  try {
    return await native((handle) => {
      const owner = (link = links.get(handle));
      if (!owner) return callback(handle);
      owner.inCallback = true;
      return runInScope({ unit: owner.unit, inside: [source] }, () => callback(handle)).finally(
        () => (owner.inCallback = false),
      );
    });
  } catch (error) {
    const unit = link?.unit;
    // Both ORMs ignore the errors of a rollback.
    throw unit?.members.size && unit.failure?.error instanceof Mixed ? unit.failure.error : error;
  } finally {
    // Sequelize closes the connection, and sends nothing more, after the link has refused its COMMIT or ROLLBACK.
    if (link && !link.unit.ending) await link.end("ROLLBACK");
    await link?.unit.closed();
  }
}

/**
 * @param {import("../context.js").Scope} scope @param {object} source @param {Orm} orm
 * @param {Options} options @param {Callback} callback
 */
async function join({ unit, inside }, source, orm, options, callback) {
  if (!unit.guard.open) throw unit.guard.forbidLate();
  let member = unit.members.get(source);
  if (member === undefined) {
    const { adoption } = orm;
    if (adoption?.shared !== unit.shared || unit.parts.some((part) => part.database.name === adoption.database)) {
      throw unit.guard.forbid("a transaction of another client, or a second connection to one database,");
    }
    unit.members.set(source, (member = new Member(unit, adoption.database, orm, options, true)));
  } else if (options.isolationLevel && options.isolationLevel !== member.options.isolationLevel) {
    throw unit.guard.forbid("a change of the isolation level");
  }
  return member.run((handle) => runInScope({ unit, inside: [...inside, source] }, () => callback(handle)));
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
