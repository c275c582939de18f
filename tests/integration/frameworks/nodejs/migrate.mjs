// Creates the table made_by_LIBRARY with the library's migration tool, which is set up as the manual says.
// Usage: node migrate.mjs LIBRARY DATABASE
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";

import { settings } from "./harness.mjs";
import { openLibrary, poolOf } from "./libraries.mjs";

const [kind, name] = process.argv.slice(2);
const instance = await openLibrary(kind, name === "ledger", settings(name));

const tools = {
  async kysely() {
    const { Migrator } = await import("kysely");
    const up = (db) => db.schema.createTable("made_by_kysely").addColumn("n", "integer").execute();
    const migrator = new Migrator({ db: instance, provider: { getMigrations: async () => ({ first: { up } }) } });
    const { error } = await migrator.migrateToLatest();
    if (error) throw error;
  },

  // The tool would ask whether the new table is an old one, so a first push drops all that it sees.
  drizzle() {
    const [core, dialect] = name === "ledger" ? ["pg", "postgresql"] : ["mysql", "mysql"];
    const url = name === "ledger" ? process.env.LEDGER_URL : process.env.SHOP_URL.replace("/shop/", `/${name}/`);
    const config = { dialect, schema: "./schema.ts", dbCredentials: { url }, tablesFilter: ["!assent_journal"] };
    writeFileSync("drizzle.config.json", JSON.stringify(config));
    for (const table of ["", `export const made = ${core}Table("made_by_drizzle", { n: text() });`]) {
      writeFileSync("schema.ts", `import { ${core}Table, text } from "drizzle-orm/${core}-core"; ${table}`);
      execFileSync("../node_modules/.bin/drizzle-kit", ["push", "--force"], { stdio: "inherit" });
    }
  },

  // Prisma's command downloads its engine from outside npm. This is the same engine in WebAssembly.
  async prisma() {
    const { SchemaEngine } = await import("@prisma/schema-engine-wasm");
    const { PrismaPg } = await import("@prisma/adapter-pg");
    const { bindMigrationAwareSqlAdapterFactory: bind } = await import("@prisma/driver-adapter-utils");
    const content = readFileSync("ledger.prisma", "utf8").replace("account", "made_by_prisma");
    const pool = poolOf.get(instance);
    const query = pool.query.bind(pool);
    // The adapter does not know the catalog's types "char" and name[], so it gets them as text and text[].
    pool.query = async (config) => {
      const asText = (type) => ({ 18: 25, 1003: 1009 })[type] ?? type;
      const getTypeParser = (type, format) => config.types.getTypeParser(asText(type), format);
      const result = await query(config.types ? { ...config, types: { getTypeParser } } : config);
      for (const field of result.fields ?? []) field.dataTypeID = asText(field.dataTypeID);
      return result;
    };
    const adapter = bind(new PrismaPg(pool));
    const engine = await SchemaEngine.new({ datamodels: [["schema", content]] }, () => {}, adapter);
    const filters = { externalTables: ["public.assent_journal"], externalEnums: [] };
    await engine.schemaPush({ force: true, schema: { files: [{ path: "schema", content }] }, filters });
  },
};
await tools[kind]();
await poolOf.get(instance).end();
