// Runs random programs. In one database, they must behave as they do without Assent. In two, the answer must match the
// tables. SAMPLE chooses the programs, and PROGRAMS is their number for each framework and choice of databases.
import assert from "node:assert/strict";
import { createHash, randomUUID } from "node:crypto";
import { after, test } from "node:test";

import { outside } from "assent-client";

import { NAMES, PATIENT_MS, close, newClient, open, sql } from "./harness.mjs";

const PROGRAMS = Number(process.env.PROGRAMS ?? 12);
const observers = await open("pools");
after(() => close(observers));
// Separate transactions write the second table, so that they never wait for the program's own locks.
for (const table of ["note", "aside"]) {
  for (const name of NAMES) await sql(observers[name], `CREATE TABLE IF NOT EXISTS ${table} (id varchar(255) PRIMARY KEY)`);
}

/** Returns a list of steps. Without a savepoint, PostgreSQL's own COMMIT would hide a caught error. */
function generate(seed, names, deepest) {
  let draws = 0;
  const below = (n) => createHash("sha256").update(`${seed} ${draws++}`).digest().readUInt32BE() % n;
  const verbs = "write write write raw count hook hook duplicate savepoint savepoint separate throw".split(" ");
  const steps = (depth) =>
    Array.from({ length: 1 + below(5) }, () => {
      const [verb, at] = [verbs[below(verbs.length - Number(below(2)))], names[below(names.length)]];
      const caught = below(4) > 0 && (verb === "savepoint" || (at !== "ledger" && verb === "duplicate"));
      if (verb === "savepoint" && depth === deepest) return { verb: "count", at, n: draws };
      return { verb, at, caught, n: draws, body: verb === "savepoint" ? steps(depth + 1) : [] };
    });
  return steps(0);
}

function savepoint(handle, body) {
  return handle.sequelize ? handle.sequelize.transaction({ transaction: handle }, body) : handle.transaction(body);
}

async function raw(handle, statement) {
  const driver = handle.queryRunner
    ? await handle.queryRunner.connect()
    : (handle.connection ?? (await handle.client.acquireConnection()));
  await new Promise((resolve, reject) => driver.query(statement, (error) => (error ? reject(error) : resolve())));
}

/** One run of a program, which notes what it observes, and the rows that a commit would keep. */
class Run {
  log = [];
  kept = [];
  separate = [];
  prefix = randomUUID();

  constructor(sources) {
    this.sources = sources;
  }

  async steps(steps, handles) {
    for (const step of steps) {
      await this.step(step, handles).catch((error) => {
        this.log.push(`${step.n}: ${error.name} ${error.code ?? error.parent?.code}`);
        if (!step.caught) throw error;
      });
    }
  }

  async step({ verb, at, n, body }, handles) {
    const [handle, insert] = [handles[at], `INSERT INTO note VALUES ('${this.prefix} ${n}')`];
    if (verb === "throw") throw new RangeError("the program's own error");
    if (verb === "duplicate") await sql(handle, `${insert}, ('${this.prefix} ${n}')`);
    if (verb === "write" || verb === "raw") {
      await (verb === "raw" ? raw : sql)(handle, insert);
      this.kept.push(`${at} ${n}`);
    } else if (verb === "count") {
      this.log.push((await sql(handle, `SELECT id FROM note WHERE id LIKE '${this.prefix}%'`)).length);
    } else if (verb === "hook") {
      const hook = () => this.log.push(`hook ${n}`);
      if (handle.afterCommit) handle.afterCommit(hook);
      else handle.executionPromise?.then(hook, () => this.log.push(`no hook ${n}`));
    } else if (verb === "separate" && this.sources) {
      await outside(() => this.sources[at].transaction((other) => sql(other, insert.replace("note", "aside"))));
      this.separate.push(`${at} ${n}`);
    } else if (verb === "savepoint") {
      const before = [...this.kept];
      await savepoint(handle, (inner) => this.steps(body, { ...handles, [at]: inner })).catch((error) => {
        this.kept = this.kept.filter((row) => before.includes(row) || !row.startsWith(at));
        throw error;
      });
    }
  }

  /** Runs the steps in the transaction that `begin` opens, and checks the tables. */
  async perform(steps, begin) {
    const outcome = await begin((handles) => this.steps(steps, handles)).then(
      () => "committed",
      (error) => `${error.name} ${error.code ?? error.parent?.code}`,
    );
    const rows = [];
    for (const name of NAMES) {
      const own = `WHERE id LIKE '${this.prefix}%'`;
      const found = await sql(observers[name], `SELECT id FROM note ${own} UNION ALL SELECT id FROM aside ${own}`);
      rows.push(...found.map(({ id }) => id.replace(this.prefix, name)));
    }
    assert.deepEqual(rows.sort(), [...this.separate, ...(outcome === "committed" ? this.kept : [])].sort());
    return { outcome, rows, log: this.log };
  }
}

/** Passes the events of TypeORM's subscribers to the function. */
function listen(sources, note) {
  const events = ["Start", "Commit", "Rollback"].flatMap((end) => [`beforeTransaction${end}`, `afterTransaction${end}`]);
  const subscriber = Object.fromEntries(events.map((event) => [event, () => void note(event)]));
  for (const source of Object.values(sources)) source.subscribers?.push(subscriber);
}

async function forEachProgram(kind, names, check) {
  const deepest = kind === "sequelize" ? 1 : 3; // Sequelize 6 gives nested savepoints the same name.
  const outcomes = new Set();
  for (let number = 0; number < PROGRAMS || outcomes.size < 2; number++) {
    const steps = generate(`${process.env.SAMPLE} ${names} ${number}`, names, deepest);
    const outcome = await check(steps).catch((error) => {
      error.message += `\nSAMPLE=${process.env.SAMPLE}, program ${number}: ${JSON.stringify(steps)}`;
      throw error;
    });
    outcomes.add(outcome === "committed");
  }
}

for (const kind of ["typeorm", "typeorm03", "sequelize", "knex"]) {
  test(`${kind}: random programs keep their meaning`, { timeout: 5 * PATIENT_MS }, async (t) => {
    const [plain, ours] = [await open(kind, () => ({ poolSize: 3 })), await open(kind, () => ({ poolSize: 3 }))];
    t.after(() => close(plain).then(() => close(ours)));
    const db = newClient(true);
    let run;
    for (const sources of [plain, ours]) listen(sources, (event) => run.log.push(event));
    if (kind !== "knex") db.adopt(ours);
    const own = (sources, name) => (block) => sources[name].transaction((handle) => block({ [name]: handle }));
    const atomic = (names) => (block) => db.atomic(Object.fromEntries(names.map((name) => [name, ours[name]])), block);

    for (const name of NAMES) {
      await forEachProgram(kind, [name], async (steps) => {
        const expected = await (run = new Run(plain)).perform(steps, own(plain, name));
        const begin = kind === "knex" ? atomic([name]) : own(ours, name);
        assert.deepEqual(await (run = new Run(ours)).perform(steps, begin), expected);
        return expected.outcome;
      });
    }
    for (const [outer, inner] of [["ledger", "shop"], ["depot", "ledger"]]) {
      const joined = (block) =>
        ours[outer].transaction((first) => db.join(first, ours[inner], (second) => block({ [outer]: first, [inner]: second })));
      await forEachProgram(kind, [outer, inner], async (steps) => {
        const { outcome } = await (run = new Run()).perform(steps, kind === "knex" ? atomic([outer, inner]) : joined);
        const hooks = steps.filter(({ verb }) => verb === "hook").map(({ n }) => `hook ${n}`);
        const expected = outcome === "committed" && !kind.startsWith("typeorm") ? hooks : [];
        assert.deepEqual(hooks.filter((hook) => run.log.includes(hook)), expected);
        return outcome;
      });
    }
  });
}
