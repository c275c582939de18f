// The barrier table, which makes a service's functions idempotent and safe against reordered calls.
//
// The table has a row for each step that a reservation has taken. A step inserts its row in the same transaction as the
// function's writes. Each step first inserts or locks the prepare row, and reads the other rows only afterwards. Under
// REPEATABLE READ, its snapshot therefore includes the work of any call for which it had to wait.
import { Refusal, encodeResult, reasonOf, response } from "./calls.js";

/** @typedef {import("./calls.js").Call} Call */
/** @typedef {import("./database.js").Session} Session */

const PURGE_BATCH = 500;

/** Handles one call inside an open transaction. The caller commits, whatever the response is. */
export class Reservation {
  #session;
  #call;
  #function;
  #retentionMs;

  /**
   * @param {Session} session @param {Call} call @param {(tx: any, call: Call) => unknown} stepFunction
   * @param {number} retentionMs
   */
  constructor(session, call, stepFunction, retentionMs) {
    this.#session = session;
    this.#call = call;
    this.#function = stepFunction;
    this.#retentionMs = retentionMs;
  }

  async prepare() {
    if (!(await this.#insert("prepare"))) {
      const steps = await this.#steps();
      if ("abort" in steps) return response(409, steps.abort || "the reservation was aborted");
      if (!("prepare" in steps)) throw new Error("the transaction's snapshot does not include the first prepare");
      return response(200, steps.prepare);
    }
    // This test follows the insert, because a purge may have deleted the rows of an abort just before it.
    if (this.#isOld()) return this.#refuse("the transaction is older than the service's retention time");
    let result;
    try {
      result = encodeResult(await this.#run());
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      await this.#session.query("ROLLBACK TO SAVEPOINT assent_step");
      return this.#refuse(reasonOf(error));
    }
    const store = "UPDATE assent_barrier SET result = ? WHERE id = ? AND step = 'prepare'";
    await this.#session.query(store, result, this.#call.id);
    return response(200, result);
  }

  async commit() {
    const lock = "SELECT step FROM assent_barrier WHERE id = ? AND step = 'prepare' FOR UPDATE";
    if ((await this.#session.query(lock, this.#call.id)).count === 0) {
      return this.#isOld() ? response(200) : response(409, "the reservation was not prepared");
    }
    if ("abort" in (await this.#steps())) return response(409, "the reservation was aborted");
    if (await this.#insert("commit")) await this.#run();
    return response(200);
  }

  async abort() {
    const prepared = !(await this.#insert("prepare"));
    if (prepared && "commit" in (await this.#steps())) return response(409, "the reservation was committed");
    if ((await this.#insert("abort")) && prepared) await this.#run();
    return response(200);
  }

  /**
   * Records an abort. If the prepare row were rolled back, calls that wait for it would deadlock in InnoDB.
   * @param {string} reason
   */
  async #refuse(reason) {
    await this.#insert("abort", reason);
    return response(409, reason);
  }

  /** Calls the function. RELEASE fails if the transaction has ended, or if PostgreSQL has aborted it. */
  async #run() {
    await this.#session.query("SAVEPOINT assent_step");
    const value = await this.#function.call(undefined, this.#session.connection, this.#call);
    if (value instanceof Refusal) throw value;
    await this.#session.query("RELEASE SAVEPOINT assent_step").catch((cause) => {
      const advice = "the function must not commit, roll back or ignore an SQL error";
      throw new Error(`the transaction did not survive ${this.#call.step}; ${advice}`, { cause });
    });
    return value;
  }

  /**
   * Returns whether the row is new.
   * @param {string} step @param {string | null} [result]
   */
  async #insert(step, result = null) {
    const { id, created } = this.#call;
    return (await this.#session.query(this.#session.dialect.insert, id, step, created, result)).count === 1;
  }

  /**
   * Returns the stored result of each step that the reservation has taken.
   * @returns {Promise<Record<string, string>>}
   */
  async #steps() {
    const { rows } = await this.#session.query("SELECT step, result FROM assent_barrier WHERE id = ?", this.#call.id);
    return Object.fromEntries(rows.map(([step, result]) => [step, result ?? ""]));
  }

  #isOld() {
    return 1000 * this.#call.created < Date.now() - this.#retentionMs;
  }
}

/**
 * Deletes some finished reservations that were created before a Unix time. Returns their ids in order.
 * @param {Session} session @param {number} before @param {string} afterId @returns {Promise<string[]>}
 */
export async function purgeBatch(session, before, afterId) {
  const finished = "SELECT id FROM assent_barrier WHERE id > ? AND step <> 'prepare' AND created < ?";
  const ids = (await session.query(`${finished} ORDER BY id LIMIT ${PURGE_BATCH}`, afterId, before)).rows.flat();
  if (ids.length > 0) await session.query(`DELETE FROM assent_barrier WHERE id IN (${ids.map(() => "?")})`, ...ids);
  return ids;
}
