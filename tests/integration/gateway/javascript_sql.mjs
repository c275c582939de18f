// SQL through the JavaScript client: node javascript_sql.mjs GATEWAY
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { Client } from "../../../clients/javascript/src/index.js";

const db = new Client(process.argv[2], { timeoutMs: process.env.DEADLINE * 1000 });
const values = [null, "ü", { number: "19.90" }, Uint8Array.of(97, 255), 10n ** 30n];
const statement = "SELECT $1::text a, $2::text b, $3::numeric c, $4::bytea d, $5::numeric e";
const commit = await db.txn().sql("ledger", statement, values, { expectRows: 1 }).guard("g").commit();
assert.deepEqual(commit.results, [{ count: 1, columns: [..."abcde"], rows: [values] }, null]);
await assert.rejects(db.txn().sql("shop", "SELECT ?", [1], { expectRows: 2 }).commit(), { reason: "CHECK_FAILED" });
await assert.rejects(db.txn().sql("ledger", "SELECT 1 / 0").commit(), { name: "Aborted", sqlstate: "22012" });

const ledger = (statements) => `${execFileSync(process.env.PSQL, ["-XqAt", process.env.LEDGER, "-c", statements])}`;
const { branch: name } = await db.newBranch("ledger");
ledger(`BEGIN; INSERT INTO work VALUES ('${name}'); PREPARE TRANSACTION '${name}'`);
await db.txn().branch(name).commit();
assert.equal(ledger(`SELECT count(*) FROM work WHERE name = '${name}'`), "1\n");
