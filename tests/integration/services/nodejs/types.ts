// Compiles only if the functions receive the right connection, and node:http accepts the handler.
import { Service } from "assent-client/service";
import type * as mysql from "mysql2/promise";
import { createServer } from "node:http";
import type pg from "pg";

declare const pgPool: pg.Pool;
declare const mysqlPool: mysql.Pool;
const others = { secrets: "", commit() {}, abort() {} };

createServer(new Service(pgPool, { ...others, prepare: (tx) => tx satisfies pg.PoolClient }).handler);
new Service(mysqlPool, { ...others, prepare: (tx, call) => [tx satisfies mysql.PoolConnection, call.id] });
// @ts-expect-error The function receives a client, not the pool.
new Service(pgPool, { ...others, prepare: (tx) => tx.totalCount });
