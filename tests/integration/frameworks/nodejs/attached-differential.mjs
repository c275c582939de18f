// Runs generated programs in blocks, and in the library's own transactions without Assent. In one database, the values
// that they read, their errors and their rows must be the same. In two, each answer must match the tables.
//
// The library's own transaction has one connection, so there the concurrent branches of a program run one after the
// other. They use different rows. SEED=N repeats one program, and PROGRAMS=N sets their number.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, before, test } from "node:test";

import { Client } from "assent-client";

import { NAMES, PATIENT_MS, lockBob, plantConflicts, settings } from "./harness.mjs";
import { LIBRARIES, newPool, openLibrary, poolOf } from "./libraries.mjs";

const { SAMPLE, SEED, PROGRAMS = 20, GATEWAY } = process.env;
const SEEDS = SEED ? [Number(SEED)] : Array.from({ length: PROGRAMS }, (_, n) => (SAMPLE % 1e6) * 1000 + n);
const ENDINGS = [
  "return",
  "return",
  "return",
  "throw",
  "duplicate",
  "cancel",
  "wait",
  "stray",
  "conflict!",
  "conflict?",
];
class OwnError extends Error {}

/** @param {number} seed @returns {<T>(choices: T[]) => T} */
function pickerOf(seed) {
  let state = BigInt(seed);
  return (choices) => {
    state = BigInt.asUintN(64, state * 6364136223846793005n + 1442695040888963407n);
    return choices[Number(state >> 33n) % choices.length];
  };
}

/** @param {ReturnType<typeof pickerOf>} pick @param {string} kind @param {string} name */
function generate(pick, kind, name) {
  let count = 0;
  const plain = ["write", "write", "read", "hook"];
  const lists = kind === "prisma" ? ["list", "list"] : [];
  const choices = {
    block: [...plain, ...lists, "inner", "reserve", "together", "together"],
    branch: ["write", "read", ...lists, "inner", "reserve", "reserve"],
    reserved: ["write", "read", "inner"],
    inner: ["write", "read", ...lists],
  };
  function step(place) {
    const [verb, n] = [pick(choices[place]), count++];
    if (verb === "together") return { verb, branches: [steps("branch"), steps("branch"), steps("branch")] };
    if (verb === "inner") return { verb, n, body: steps("inner"), ending: pick(["return", "throw", "duplicate"]) };
    if (verb === "reserve") return { verb, n, body: steps("reserved") };
    return verb === "list" ? { verb, n, isOlder: pick([true, false]), fails: pick([true, false]) } : { verb, n };
  }
  const steps = (place) => Array.from({ length: pick(place === "block" ? [2, 3, 4] : [1, 2]) }, () => step(place));
  const endings = ENDINGS.filter((ending) => name === "ledger" || !ending.startsWith("conflict"));
  return { body: steps("block"), derived: pick(["no", "before", "inside"]), ending: pick(endings) };
}

/** @param {object[]} steps @returns {object[]} */
function allSteps(steps) {
  return steps.flatMap((step) => [step, ...allSteps(step.body ?? step.branches?.flat() ?? [])]);
}

/** One execution of a program in one database. Its rows have a prefix of their own. */
class Run {
  prefix = randomUUID().slice(0, 13);
  /** What the program has seen, by the number of the step. */
  seen = {};
  hooks = [];

  /** @param {object} site A result of openSite(). @param {object} program @param {boolean} isOwn */
  constructor(site, program, isOwn) {
    Object.assign(this, { ...site, program, isOwn, library: LIBRARIES[site.kind] });
    const older = isOwn ? [] : allSteps(program.body).filter((step) => step.isOlder);
    this.older = new Map(older.map((step) => [step, this.listOf(site.root, step)]));
  }

  /** @param {any} error */
  typeOf(error) {
    return this.library.isRetried(error) ? "conflict" : `${error.constructor.name} ${error.code} ${error.cause?.code}`;
  }

  /** @param {any} db @param {{n: number, fails: boolean}} step */
  listOf(db, { n, fails }) {
    return [`${this.prefix}-${n}`, fails ? "alice" : `${this.prefix}-${n}b`].map((id) => this.library.create(db, id));
  }

  /** Kysely's own transaction cannot nest, so it gets a savepoint in SQL. */
  async inner(db, work) {
    const { library } = this;
    if (!this.isOwn || this.kind !== "kysely") return library.transaction(db, work);
    await library.sql(db, "SAVEPOINT own");
    await work(db).catch((error) => library.sql(db, "ROLLBACK TO own").then(() => Promise.reject(error)));
  }

  async reserved(db, { n, body }) {
    const isPostgresql = this.name === "ledger";
    await this.library.sql(db, isPostgresql ? `SET app.tenant = '${n}'` : `SET @tenant = '${n}'`);
    await this.steps(db, body);
    const value = isPostgresql ? "current_setting('app.tenant')" : "CAST(@tenant AS char(9))";
    return (await this.library.rows(db, `SELECT ${value} AS value`))[0].value;
  }

  async step(db, step) {
    const { library, isOwn } = this;
    const id = `${this.prefix}-${step.n}`;
    const outcome = (promise) =>
      promise.then(
        () => "done",
        (error) => this.typeOf(error),
      );
    const inOrder = (items, work) => items.reduce((last, item) => last.then(() => work(item)), Promise.resolve());
    const verbs = {
      write: async () => (await library.create(db, id), (await library.find(db, id)).name === id),
      read: async () => (await library.find(db, "bob")).name,
      hook: () => void this.afterCommit(() => this.hooks.push(step.n)),
      inner: () => outcome(this.inner(db, (tx) => this.steps(tx, step.body).then(() => this.end(tx, step.ending)))),
      reserve: () => (isOwn ? this.reserved(db, step) : library.reserve(db, (own) => this.reserved(own, step))),
      list: () =>
        outcome(
          isOwn
            ? this.inner(db, (tx) => inOrder(this.listOf(tx, step), (query) => query))
            : db.$transaction(this.older.get(step) ?? this.listOf(db, step)),
        ),
      async together() {
        const run = (branch) => this.steps(db, branch);
        await (isOwn ? inOrder(step.branches, run) : Promise.all(step.branches.map(run)));
      },
    };
    const value = await verbs[step.verb].call(this);
    if (value !== undefined) this.seen[step.n] = value;
  }

  async steps(db, steps) {
    for (const step of steps) await this.step(db, step);
  }

  async end(db, ending) {
    if (ending === "return") return;
    if (ending === "duplicate") await this.library.create(db, "alice");
    if (ending.startsWith("conflict")) return void (await this.library.create(db, this.prefix + ending.at(-1)));
    if (this.isOwn || ending === "throw") throw new OwnError();
    if (ending === "stray") return this.stray().then(() => Promise.reject(new OwnError()));
    if (ending === "cancel") return new Promise(() => this.cancel());
    this.holder = await lockBob(this.name);
    setTimeout(this.cancel, 20);
    // If the block waits for this statement, the lock ends at last, and the comparison fails.
    this.timer = setTimeout(() => ((this.seen.keptLocks = true), this.holder.query("ROLLBACK")), PATIENT_MS / 4);
    await this.library.sql(db, "UPDATE account SET balance = balance WHERE name = 'bob'");
    await new Promise(() => {});
  }

  /** Writes through an instance that the block has not named. A strict client lets such a write commit. */
  async stray() {
    if (!this.isStrict) await this.library.create(this.unnamed, `${this.prefix}-stray`).catch(() => {});
  }

  async body(db) {
    await this.steps(db, this.program.body);
    await this.end(db, this.program.ending);
  }

  /** @param {Promise<unknown>} transaction */
  async report(transaction) {
    const answer = await transaction.then(
      () => "committed",
      (error) => this.typeOf(error),
    );
    clearTimeout(this.timer);
    await this.holder?.end();
    const found = await this.library.rows(this.plain, `SELECT name FROM account WHERE name LIKE '${this.prefix}%'`);
    return { answer, seen: this.seen, hooks: this.hooks, rows: found.map(({ name }) => name.slice(13)).sort() };
  }
}

async function inOwnTransaction(site, program) {
  const [run, hooks] = [new Run(site, program, true), []];
  run.afterCommit = (hook) => hooks.push(hook);
  const transaction = run.library.transaction(site.plain, (tx) => run.body(tx));
  const report = await run.report(transaction.then(() => hooks.forEach((hook) => hook())));
  // Prisma reports a failed COMMIT with an internal error, although its documentation promises P2034.
  return program.ending === "conflict?" && report.answer !== "committed" ? { ...report, answer: "conflict" } : report;
}

/** Runs one program in each site, all in the same block. */
async function inBlock(sites, programs, options) {
  const [client, controller] = [new Client(GATEWAY, { ...options, timeoutMs: PATIENT_MS }), new AbortController()];
  const runs = sites.map((site, n) => new Run(site, programs[n], false));
  const derive = (run, db, when) => (run.program.derived === when ? run.library.derive(db) : db);
  const sources = Object.fromEntries(runs.map((run) => [run.name, derive(run, run.root, "before")]));
  const start = (handles, txn, run) => {
    const [afterCommit, cancel] = [(hook) => txn.afterCommit(hook), () => controller.abort(new OwnError())];
    return Object.assign(run, { afterCommit, cancel, isStrict: options.strict }).body(
      derive(run, handles[run.name], "inside"),
    );
  };
  const block = (handles, txn) => Promise.all(runs.map((run) => start(handles, txn, run)));
  const transaction = client.atomic(sources, block, { signal: controller.signal });
  return Promise.all(runs.map((run) => run.report(transaction)));
}

async function openSite(kind, name) {
  const given = [kind, name === "ledger", { ...settings(name), options: {}, poolSize: 2 }];
  const [pool, root, unnamed] = await Promise.all([
    newPool(...given.slice(0, 2), settings(name)),
    openLibrary(...given),
    openLibrary(...given),
  ]);
  const plain = (await LIBRARIES[kind].builder(name === "ledger", {}))(pool);
  const close = () =>
    Promise.all([pool.promise?.() ?? pool, poolOf.get(root), poolOf.get(unnamed)].map((each) => each.end()));
  return { kind, name, plain, root, unnamed, close };
}

/** Calls `compare` for each seed, and reports all programs that fail. */
function differential(title, kind, names, compare) {
  test(`${kind} in ${names.join(" and ")}: ${title}`, async () => {
    const [sites, failures] = [await Promise.all(names.map((name) => openSite(kind, name))), []];
    for (const seed of SEEDS) {
      const pick = pickerOf(seed);
      const options = { onePhase: pick([true, false]), strict: pick([true, false]) };
      const programs = names.map((name) => generate(pick, kind, name));
      await compare(sites, programs, options, pick).catch((error) => {
        failures.push(`SEED=${seed} ${JSON.stringify({ options, programs })}\n${error.message}`);
      });
    }
    await Promise.all(sites.map((site) => site.close()));
    assert.equal(failures.length, 0, failures.join("\n"));
  });
}

let removeConflicts;
before(async () => (removeConflicts = await plantConflicts()));
after(() => removeConflicts());

for (const kind of process.env.LIBRARIES.split(" ").filter((each) => each in LIBRARIES)) {
  for (const name of NAMES) {
    differential("blocks do what the library's transactions do", kind, [name], async (sites, programs, options) => {
      assert.deepEqual(await inBlock(sites, programs, options), [await inOwnTransaction(sites[0], programs[0])]);
    });
  }
  for (const name of NAMES.slice(1)) {
    differential("each answer matches the tables", kind, ["ledger", name], async (sites, programs, options, pick) => {
      pick(programs).ending = "return";
      const expected = await Promise.all(sites.map((site, n) => inOwnTransaction(site, programs[n])));
      const failure = expected.find(({ answer }) => answer !== "committed");
      const found = await inBlock(sites, programs, options);
      const rolledBack = ({ seen: { keptLocks }, ...rest }) => ({ ...rest, keptLocks });
      const nothing = { answer: failure?.answer, hooks: [], rows: [], keptLocks: undefined };
      assert.deepEqual(failure ? found.map(rolledBack) : found, failure ? [nothing, nothing] : expected);
    });
  }
}
