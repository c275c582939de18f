// Compiles only if the block receives the right type for each kind of connection.
import { Aborted, Client, ambient, attach, outside, type Transaction as Keys } from "assent-client";
import type { Knex } from "knex";
import type * as callbacks from "mysql2";
import type * as mysql from "mysql2/promise";
import type pg from "pg";
import type { Sequelize, Transaction } from "sequelize";
import type { DataSource, EntityManager } from "typeorm";

declare const sources: {
  pgPool: pg.Pool;
  pgClient: pg.Client;
  pool: mysql.Pool;
  connection: mysql.Connection;
  callbackPool: callbacks.Pool;
  knex: Knex;
  typeorm: DataSource;
  sequelize: Sequelize;
};

export const joined: Promise<string> = sources.typeorm.transaction((outer) =>
  new Client().join(outer, sources.sequelize, (inner) => (inner satisfies Transaction) && "done"),
);

export const result: number = await new Client().atomic(sources, async (connections, txn) => {
  connections.pgPool satisfies pg.PoolClient;
  connections.pgClient satisfies pg.Client;
  connections.pool satisfies mysql.PoolConnection;
  connections.connection satisfies mysql.Connection;
  connections.callbackPool satisfies mysql.PoolConnection;
  connections.typeorm satisfies EntityManager;
  connections.sequelize satisfies Transaction;
  await connections.knex("account").increment("balance", 1);
  // @ts-expect-error The block receives a client, not the pool.
  connections.pgPool.totalCount;
  txn.add("dc1/transfers", 1);
  txn satisfies Keys;
  txn.afterCommit(async () => {});
  return 1;
});

export class Application extends Client {}
export const reasonOf = (error: unknown, db: Client) => (error instanceof Aborted ? error.reason : db.txn().id);
export const injected: { name: string } = ambient(attach(sources.pgPool, () => ({ name: "instance" })));
export const audited: Promise<pg.QueryResult> = outside(() => sources.pgPool.query("SELECT 1"));
