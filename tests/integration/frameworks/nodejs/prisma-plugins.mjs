// Runs widely used extensions of Prisma in blocks that commit in two databases. Each is added once in the function
// that attach() receives, and once to the attached client, as an application does for a request.
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import { after, before, test } from "node:test";

import { readReplicas } from "@prisma/extension-read-replicas";
import * as kysely from "kysely";
import withKysely from "prisma-extension-kysely";
import { pagination } from "prisma-extension-pagination";

import { Prisma } from "./generated/ledger/index.js";
import { NAMES, PATIENT_MS, close, db, open, settings, sql } from "./harness.mjs";
import { LIBRARIES, newPool, openLibrary } from "./libraries.mjs";

// Two of the plugins read attributes of the schema that Prisma 7 no longer publishes, so they get them from here.
const field = (name, type, more) => ({
  name,
  type,
  kind: "scalar",
  isList: false,
  isUnique: false,
  isId: false,
  ...more,
});
const fields = [field("id", "String", { isId: true }), field("body", "String", { documentation: "@encrypted" })];
const dmmf = { datamodel: { models: [{ name: "memo", fields, uniqueFields: [] }] } };
const require = createRequire(import.meta.url);
require.cache[require.resolve("@prisma/client")] = { loaded: true, exports: { Prisma: { ...Prisma, dmmf } } };
const { createSoftDeleteExtension } = require("prisma-extension-soft-delete");
const { fieldEncryptionExtension } = require("prisma-field-encryption");

const own = new Error("the application's own error");
const pools = await open("pools");
const add = (client, id, more) => client.memo.create({ data: { id, tenant: id, body: "text", ...more } });
const inner = (client, work) => LIBRARIES.prisma.transaction(client, work);

before(async () => {
  const columns = "id varchar(40) PRIMARY KEY, tenant varchar(40), body text, deleted boolean NOT NULL DEFAULT false";
  for (const pool of Object.values(pools)) await sql(pool, `CREATE TABLE memo (${columns})`);
  await sql(pools.ledger, "CREATE POLICY own ON memo USING (tenant = current_setting('app.tenant', true))");
});
after(async () => {
  for (const pool of Object.values(pools)) await sql(pool, "DROP TABLE memo");
  await close(pools);
});

/**
 * The work must add the row `id`. It runs in a block that fails, and then in one that commits.
 * @param {string} title @param {(name: string) => unknown} extensionFor
 * @param {(client: any, id: string) => Promise<unknown>} work @param {(row: any) => void} [verify]
 */
function plugin(title, extensionFor, work, verify) {
  for (const when of ["in attach()", "for a request"]) {
    for (const other of NAMES.slice(1)) {
      test(`${title}, added ${when}, in ledger and ${other}`, { timeout: PATIENT_MS }, async () => {
        const [names, id, roots, sources] = [["ledger", other], randomUUID(), {}, {}];
        for (const name of names) {
          const extension = await extensionFor(name);
          const extend = (client) => client.$extends(extension);
          const given = { ...settings(name), options: {}, extend: when === "in attach()" ? extend : undefined };
          roots[name] = await openLibrary("prisma", name === "ledger", given);
          sources[name] = given.extend ? roots[name] : extend(roots[name]);
        }
        const block = (clients) => Promise.all(names.map((name) => work(clients[name], id)));
        const stored = async () =>
          (await Promise.all(names.map((name) => sql(pools[name], `SELECT * FROM memo WHERE id = '${id}'`)))).flat();
        try {
          await assert.rejects(
            db.atomic(sources, (clients) => block(clients).then(() => Promise.reject(own))),
            own,
          );
          assert.deepEqual(await stored(), []);
          await db.atomic(sources, block);
          assert.equal((await stored()).length, 2);
          if (verify) (await stored()).forEach(verify);
        } finally {
          await close(roots);
        }
      });
    }
  }
}

/** Another connection stands for the replica, because it too lacks the block's writes. */
async function replicaOf(name) {
  const pool = await newPool("prisma", name === "ledger", settings(name));
  after(() => pool.end());
  return (await LIBRARIES.prisma.builder(name === "ledger", {}))(pool);
}

plugin(
  "read replicas",
  async (name) => readReplicas({ replicas: [await replicaOf(name)] }),
  async (client, id) => {
    const count = (each) => each.memo.count({ where: { id } });
    await add(client, id);
    const counts = [
      count(client),
      count(client.$primary()),
      inner(client, count),
      client.$transaction([count(client)]),
    ];
    assert.deepEqual((await Promise.all(counts)).flat(), [1, 1, 1, 1]);
  },
);

function kyselyFor(name) {
  const prefix = name === "ledger" ? "Postgres" : "Mysql";
  const dialectOn = (driver) => ({
    createDriver: () => driver,
    createAdapter: () => new kysely[`${prefix}Adapter`](),
    createIntrospector: (instance) => new kysely[`${prefix}Introspector`](instance),
    createQueryCompiler: () => new kysely[`${prefix}QueryCompiler`](),
  });
  return withKysely({ kysely: (driver) => new kysely.Kysely({ dialect: dialectOn(driver) }) });
}

plugin(
  "Kysely",
  kyselyFor,
  async (client, id) => {
    const change = (tx) => tx.$kysely.updateTable("memo").set({ body: "undone" }).where("id", "=", id).execute();
    await client.$kysely.insertInto("memo").values({ id, tenant: id, body: "kept" }).execute();
    await assert.rejects(
      inner(client, (tx) => change(tx).then(() => Promise.reject(own))),
      own,
    );
  },
  (row) => assert.equal(row.body, "kept"),
);

plugin(
  "pagination",
  () => pagination(),
  async (client, id) => {
    await Promise.all([add(client, id), add(client, randomUUID(), { tenant: id })]);
    const [rows, meta] = await client.memo
      .paginate({ where: { tenant: id } })
      .withPages({ limit: 1, includePageCount: true });
    assert.deepEqual([rows.length, meta.totalCount], [1, 2]);
  },
);

plugin(
  "soft delete",
  () => createSoftDeleteExtension({ models: { memo: true } }),
  async (client, id) => {
    const count = () => client.memo.count({ where: { id } });
    const remove = (each) => each.memo.delete({ where: { id } });
    await add(client, id);
    await assert.rejects(
      inner(client, (tx) => remove(tx).then(() => Promise.reject(own))),
      own,
    );
    await assert.rejects(client.$transaction([remove(client), add(client, id)]), { code: "P2002" });
    assert.equal(await count(), 1);
    await remove(client);
    assert.equal(await count(), 0);
  },
  (row) => assert.ok(row.deleted),
);

const encryptionKey = `k1.aesgcm256.${randomBytes(32).toString("base64url")}=`;
plugin(
  "field encryption",
  () => fieldEncryptionExtension({ encryptionKey, dmmf }),
  async (client, id) => {
    await client.$transaction([add(client, id, { body: "secret" })]);
    assert.equal((await client.memo.findUnique({ where: { id } })).body, "secret");
  },
  (row) => assert.match(row.body, /^v1\.aesgcm256\./),
);

/** This is the usual recipe for row security: each query runs in a list that first names the tenant. */
const forTenant = (tenant) => (client) =>
  client.$extends({
    query: {
      $allModels: {
        async $allOperations({ args, query }) {
          const naming = client.$executeRaw`SELECT set_config('app.tenant', ${tenant}, TRUE)`;
          return (await client.$transaction([naming, query(args)]))[1];
        },
      },
    },
  });

test("row security keeps concurrent tenants apart", { timeout: PATIENT_MS }, async () => {
  const [ledger, tenants] = [
    await openLibrary("prisma", true, { ...settings("ledger"), options: {} }),
    [randomUUID(), randomUUID()],
  ];
  const visible = (client) => client.memo.findMany().then((rows) => rows.map(({ tenant }) => tenant));
  await sql(pools.ledger, "ALTER TABLE memo ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY");
  try {
    await db.atomic({ ledger, shop: pools.shop }, async ({ ledger, shop }) => {
      const clients = tenants.map((tenant) => ledger.$extends(forTenant(tenant)));
      await Promise.all(clients.map((client, n) => add(client, tenants[n])));
      const reads = clients.flatMap((client) => [visible(client), inner(client, visible)]);
      assert.deepEqual(await Promise.all([...reads, visible(ledger)]), [
        ...tenants.flatMap((each) => [[each], [each]]),
        [],
      ]);
      await sql(shop, `INSERT INTO memo (id) VALUES ('${tenants[0]}')`);
    });
    const own = ledger.$extends(forTenant(tenants[1]));
    assert.deepEqual(await db.atomic({ ledger: own }, (all) => visible(all.ledger)), [tenants[1]]);
    assert.deepEqual(await visible(own), [tenants[1]]);
  } finally {
    await close({ ledger });
  }
});
