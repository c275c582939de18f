// The same few operations in Prisma, Drizzle and Kysely. Each library is loaded when it is first used.
import { attach } from "assent-client";
import mysql from "mysql2";
import pg from "pg";

let drizzle, kysely, tables;
const tableOf = (db) => tables[db.selectDistinctOn ? 0 : 1];
const isConflict = (error) => ["40001", "40P01"].includes(error.code) || error.errno === 1213;

/** `isRetried` is the test that the library's users apply before they repeat a transaction. */
export const LIBRARIES = {
  prisma: {
    async builder(isPostgresql, options) {
      const { PrismaClient } = await import(`./generated/${isPostgresql ? "ledger" : "shop"}/index.js`);
      const { PrismaPg, PrismaMariaDb } = await import(`@prisma/adapter-${isPostgresql ? "pg" : "mariadb"}`);
      return (pool) => new PrismaClient({ adapter: new (PrismaPg ?? PrismaMariaDb)(pool, options) });
    },
    sql: (db, statement) => db.$executeRawUnsafe(statement),
    create: (db, name) => db.account.create({ data: { name, balance: 0 } }),
    find: (db, name) => db.account.findUnique({ where: { name } }),
    transaction: (db, work, level) =>
      db.$transaction(work, { isolationLevel: level && "Serializable", maxWait: 600_000, timeout: 600_000 }),
    rows: (db, statement) => db.$queryRawUnsafe(statement),
    reserve: (db, work) => LIBRARIES.prisma.transaction(db, work),
    derive: (db) => db.$extends({ query: { $allOperations: ({ args, query }) => query(args) } }),
    lazy: (db, name) => LIBRARIES.prisma.create(db, name),
    isRetried: (error) => error.code === "P2034" && error.name === "PrismaClientKnownRequestError",
  },
  drizzle: {
    async builder(isPostgresql, options) {
      drizzle = await import("drizzle-orm");
      const [{ pgTable }, { mysqlTable }] = [await import("drizzle-orm/pg-core"), await import("drizzle-orm/mysql-core")];
      const columns = (types) => ({ name: types.text(), balance: types.bigint({ mode: "number" }) });
      tables = [pgTable("account", columns), mysqlTable("account", columns)];
      const module = await import(`drizzle-orm/${isPostgresql ? "node-postgres" : "mysql2"}`);
      return (pool) => module.drizzle(pool, options);
    },
    sql: (db, statement) => db.execute(drizzle.sql.raw(statement)),
    create: (db, name) => db.insert(tableOf(db)).values({ name, balance: 0 }),
    find: async (db, name) => (await db.select().from(tableOf(db)).where(drizzle.eq(tableOf(db).name, name)))[0],
    transaction: (db, work, level) => db.transaction(work, level && { isolationLevel: level }),
    stream: (db) => db.select().from(tableOf(db)).iterator?.(),
    rows: (db, statement) => db.execute(drizzle.sql.raw(statement)).then((result) => result.rows ?? result[0]),
    async reserve(db, work) {
      const pool = db.$client.promise?.() ?? db.$client;
      const connection = await (pool.getConnection ?? pool.connect).call(pool);
      const module = await import(`drizzle-orm/${db.selectDistinctOn ? "node-postgres" : "mysql2"}`);
      return Promise.resolve(module.drizzle(connection)).then(work).finally(() => connection.release());
    },
    derive: (db) => db,
    lazy: (db, name) => LIBRARIES.drizzle.create(db, name),
    isRetried: (error) => error instanceof drizzle.DrizzleQueryError && isConflict(error.cause),
  },
  kysely: {
    async builder(isPostgresql, options) {
      kysely = await import("kysely");
      const { default: cursor } = await import("pg-cursor");
      const Dialect = isPostgresql ? kysely.PostgresDialect : kysely.MysqlDialect;
      return (pool) => new kysely.Kysely({ dialect: new Dialect({ pool, cursor, ...options }) });
    },
    sql: (db, statement) => kysely.sql.raw(statement).execute(db),
    create: (db, name) => db.insertInto("account").values({ name, balance: 0 }).execute(),
    find: (db, name) => db.selectFrom("account").selectAll().where("name", "=", name).executeTakeFirst(),
    transaction: (db, work, level) => db.transaction().setIsolationLevel(level).execute(work),
    stream: (db) => db.selectFrom("account").selectAll().stream(),
    rows: (db, statement) => kysely.sql.raw(statement).execute(db).then(({ rows }) => rows),
    reserve: (db, work) => db.connection().execute(work),
    derive: (db) => db.withPlugin(new kysely.DeduplicateJoinsPlugin()),
    lazy(db, name) {
      const query = db.insertInto("account").values({ name, balance: 0 });
      return { then: (...handlers) => query.execute().then(...handlers) };
    },
    isRetried: isConflict,
  },
};

export function libraryOf(db) {
  return LIBRARIES[db.$executeRawUnsafe ? "prisma" : db.selectNoFrom ? "kysely" : db.$with && "drizzle"];
}

/** The pool of each instance, with methods that return promises. */
export const poolOf = new WeakMap();

export async function newPool(kind, isPostgresql, { poolSize = 1, ...given }) {
  if (isPostgresql) return new pg.Pool({ ...given, max: poolSize });
  if (kind !== "prisma") return mysql.createPool({ ...given, connectionLimit: poolSize });
  const patience = { connectTimeout: 60_000, acquireTimeout: 90_000, allowPublicKeyRetrieval: true };
  return (await import("mariadb")).createPool({ ...given, ...patience, connectionLimit: poolSize });
}

/** MySQL cannot prepare all of the conformance suite's statements, so Prisma sends them as text by default. */
export async function openLibrary(kind, isPostgresql, given) {
  const { options = { useTextProtocol: true }, extend = (instance) => instance, ...settings } = given;
  const pool = await newPool(kind, isPostgresql, settings);
  const build = await LIBRARIES[kind].builder(isPostgresql, options);
  const instance = attach(pool, (view) => extend(build(view)));
  poolOf.set(instance, pool.promise?.() ?? pool);
  return instance;
}
