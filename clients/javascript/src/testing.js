// A temporary cluster, and a transaction that rolls back, for an application's tests.
import { builtin, currentScope, runIn } from "./context.js";
import { openTests } from "./outside.js";
import { Savepoints } from "./savepoints.js";
import { newId } from "./transaction.js";
import { alreadyCommitted } from "./unit.js";

/** @typedef {import("./atomic.js").AtomicOptions} AtomicOptions */
/** @typedef {<T>(options: AtomicOptions, join: (options: AtomicOptions) => Promise<T>) => Promise<T>} Rehearse */

/**
 * Runs `assent sandbox` until close() is called or this process ends. `url` is the address of its gateway.
 * forgetIds() makes all ids unused again; call it when you empty the tables.
 * @param {Record<string, string>} [databases] The URL of a test database for each participant's name.
 * @returns {Promise<{url: string, forgetIds: () => Promise<void>, close: () => Promise<void>}>}
 */
export async function sandbox(databases = {}) {
  const [{ spawn }, { env }, { createInterface }] = await Promise.all(
    ["child_process", "process", "readline"].map(builtin),
  );
  const options = Object.entries(databases).map(([name, url]) => `--database=${name}=${url}`);
  const child = spawn(env.ASSENT_PROGRAM ?? "assent", ["sandbox", ...options]);
  let errors = "";
  child.stderr.on("data", (/** @type {unknown} */ text) => (errors += text));
  child.stdin.on("error", () => {}); // The missing answer reports it.
  child.on(
    "error",
    (/** @type {Error} */ error) => (errors += `${error.message}; install Assent, or set ASSENT_PROGRAM`),
  );
  const ended = new Promise((resolve) => child.on("close", () => resolve(undefined)));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const answer = async () => (await Promise.race([ended, lines.next()]))?.value ?? ended;
  const url = await answer();
  if (!url) throw new Error(`the sandbox did not start: ${errors.trim()}`);
  return {
    url,
    async forgetIds() {
      child.stdin.write("forget-ids\n");
      if ((await answer()) !== "0") throw new Error(`the sandbox could not forget its ids: ${errors.trim()}`);
    },
    async close() {
      child.stdin.destroy();
      await ended;
    },
  };
}

/**
 * Runs the work in a savepoint of every database.
 * @template T @param {import("./unit.js").Unit} unit @param {() => Promise<T>} work @returns {Promise<T>}
 */
async function inSavepoints(unit, work) {
  const parts = [...unit.parts];
  const send = (/** @type {string} */ sql) => Promise.all(parts.map(({ session }) => session.query(sql)));
  await send("SAVEPOINT assent_test");
  try {
    const result = await work();
    await send("SELECT 1"); // In PostgreSQL, it fails after an error that the block has caught.
    return result;
  } catch (cause) {
    await send("ROLLBACK TO SAVEPOINT assent_test");
    const late = unit.parts[parts.length]?.database.name;
    throw late ? new TypeError(`a failed block has used ${late}; pass that database to rolledBack()`, { cause }) : cause;
  }
}

/**
 * The blocks run one at a time, because they share the connections.
 * @param {import("./unit.js").Unit} unit @returns {Rehearse}
 */
function rehearser(unit) {
  const { txn, guard } = unit;
  const usedIds = new Set();
  const refuseReuse = () => {
    if (usedIds.has(txn.id)) throw alreadyCommitted(txn.id);
  };
  /** @type {Promise<unknown>} */ let last = Promise.resolve();
  return async ({ id, signal }, join) => {
    const run = async () => {
      [txn.id, guard.violation, unit.hooks, unit.savepoints] = [id ?? newId(), undefined, [], new Savepoints(guard, () => {})];
      refuseReuse();
      const result = await inSavepoints(unit, async () => {
        // The block may set its id, and then fail because it sees the earlier one's rows.
        const joined = await runIn({ scope: { unit, inside: [] } }, async () => join({ signal })).finally(refuseReuse);
        if (guard.violation) throw guard.violation;
        unit.savepoints.requireWhole();
        return joined;
      });
      usedIds.add(txn.id);
      return { result, hooks: unit.hooks.splice(0) };
    };
    const ended = last.then(run);
    last = ended.catch(() => {});
    const { result, hooks } = await ended;
    await unit.runHooks(hooks);
    return result;
  };
}

/**
 * Runs a test in a block that always rolls back. Each block that the test calls joins it as a savepoint, runs its
 * hooks, and has its id counted as used until the test ends. Keys, events and other operations are not sent.
 * Meanwhile, every block of the process that would really commit is refused.
 * @template {Record<string, object>} S
 * @template T
 * @param {import("./client.js").Client} client
 * @param {S} databases As for atomic().
 * @param {(connections: {[N in keyof S]: import("./atomic.js").Connection<S[N]>}) => T | Promise<T>} test
 * @returns {Promise<T>} The test's result.
 */
export function rolledBack(client, databases, test) {
  const end = new Error("the test has ended");
  /** @type {T} */ let result;
  const block = async (/** @type {any} */ connections, /** @type {import("./unit.js").BlockTransaction} */ join) => {
    const scope = /** @type {import("./context.js").Scope} */ (currentScope());
    // A block's only database begins at once.
    for (const [name, source] of Object.entries(databases)) await client.atomic({ [name]: source }, () => {}, { join });
    scope.rehearse = rehearser(scope.unit);
    result = await test(connections);
    throw end;
  };
  openTests.add(end);
  return runIn({ beginsTest: true }, () => client.atomic(databases, block, { timeLimitMs: Infinity }))
    .catch((error) => (error === end ? result : Promise.reject(error)))
    .finally(() => openTests.delete(end));
}
