// One use of a block's connection by a library, which takes it for a pooled connection of its own.
//
// A lease keeps the turn from its first statement until its release, so that it has the session to itself. Its user may
// wait for other work of the block in between. An idle lease therefore gives up the turn if it has no transaction,
// stream or setting. From then on, it is refused the statements that would show that it shares the session.
import { changesSession, readsSession, sqlOf, takesAdvisoryLock } from "../control.js";

const MODE = "isolation level (serializable|repeatable read|read \\w+)|read only|read write|(?:not )?deferrable";
const CONTROL = new RegExp(`^(begin|start transaction|set transaction|commit|rollback)((?:,? +(?:${MODE}))*) *$`);
const LEVEL = /isolation level (serializable|\w+ \w+)/;

/** @param {string} command */
export function resultOf(command) {
  return { command: command.toUpperCase(), rows: [], fields: [], rowCount: null, affectedRows: 0, insertId: 0 };
}

/** @param {string} sql */
export function controlOf(sql) {
  const [, verb, modes] = CONTROL.exec(sql) ?? [];
  return verb ? { verb, level: LEVEL.exec(modes)?.[1], isReadOnly: modes.includes("read only") } : undefined;
}

/** @param {any[]} args Those of a driver's query method. @returns {[string, unknown]} */
export function statementOf(args) {
  return [sqlOf(args[0]) ?? "", Array.isArray(args[1]) ? args[1] : args[0]?.values];
}

export class Lease {
  /** @type {((commits: boolean) => Promise<unknown>) | undefined} Ends the open transaction. */ #end;
  /** @type {Promise<unknown>} The statements run in the order of their calls. */ #last = Promise.resolve();
  #queued = 0;
  #hasTurn = false;
  /** Whether the block counts the lease as unfinished work. */
  #isCounted = false;
  /** Whether statements are refused, because they are left over from a transaction that is ending or has ended. */
  #isOver = false;
  /** @type {{isPinned?: boolean, isStreaming?: boolean, hasYielded?: boolean, isStale?: boolean} | undefined} */
  #reservation;
  hasBegun = false;

  /**
   * @param {import("./turns.js").Turns} turns
   * @param {boolean} [ignoresCase] Kysely begins and ends its transactions in lower case. It reserves a connection for
   *   every statement, so any other transaction control is the application's, and is refused.
   */
  constructor(turns, ignoresCase = true) {
    this.turns = turns;
    this.ignoresCase = ignoresCase;
  }

  reserve() {
    this.#reservation = {};
  }

  /**
   * Resolves to the result of `perform`, or to `wrap` of the result of a statement that it has replaced.
   * @param {any[]} args @param {() => unknown} [perform] @param {(result: object) => unknown} [wrap]
   * @returns {Promise<any>}
   */
  async run(args, perform, wrap = (result) => result) {
    const [sql, values] = statementOf(args);
    if (this.#isOver) throw this.turns.guard.refuse("an inner transaction has ended; await all of its statements");
    const control = this.#reservation && controlOf(this.ignoresCase ? sql.toLowerCase() : sql);
    const send = () => (this.#admit(sql), this.turns.send(sql, values, perform));
    if (!control) return this.#enqueue(send);
    const ends = control.verb === "commit" || control.verb === "rollback";
    // Libraries roll back after a failed commit or begin.
    if (control.verb === "rollback" && this.hasBegun && !this.#end && this.#queued === 0)
      return wrap(resultOf("rollback"));
    this.#isOver = ends;
    try {
      return await this.#enqueue(async () => ((await this.#control(control)) ? wrap(resultOf(control.verb)) : send()));
    } finally {
      if (ends && this.#reservation) this.#isOver = false;
    }
  }

  /**
   * Starts a cursor or a stream, which keeps the turn until the release.
   * @param {any[]} args @param {() => unknown} start
   */
  stream(args, start) {
    Object.assign(this.#reservation ?? {}, { isPinned: true, isStreaming: true });
    return this.run(args, () => void start());
  }

  release() {
    this.#reservation = undefined;
    this.#isOver = this.hasBegun;
    if (this.turns.lockOwner === this) this.turns.lockOwner = undefined;
    if (this.#queued === 0) this.#rest();
  }

  /** @param {() => Promise<unknown>} work */
  #enqueue(work) {
    this.#queued++;
    this.#count();
    if (this.#hasTurn) this.turns.resume();
    const result = this.#last.then(async () => {
      try {
        if (!this.#hasTurn) await this.#take();
        return await work();
      } finally {
        if (--this.#queued === 0) this.#rest();
      }
    });
    this.#last = result.catch(() => {});
    return result;
  }

  async #take() {
    const reservation = this.#reservation;
    if (reservation?.hasYielded && this.turns.lastOwner !== this) reservation.isStale = true;
    await this.turns.take(this);
    this.#hasTurn = true;
  }

  #pass() {
    if (this.#hasTurn) this.turns.pass();
    this.#hasTurn = false;
  }

  #count() {
    const isBusy = Boolean(this.#queued > 0 || this.#end || this.#reservation?.isStreaming);
    this.turns.guard.unfinished += Number(isBusy) - Number(this.#isCounted);
    this.#isCounted = isBusy;
  }

  /** Decides what becomes of the turn when no statement is left. */
  #rest() {
    const [reservation, end] = [this.#reservation, this.#end];
    if (!reservation && end) {
      this.turns.guard.forbid("a transaction that stays open after the release of its connection");
      this.#end = undefined;
      return void this.#enqueue(() => end(false));
    }
    this.#count();
    if (!reservation || !this.#hasTurn) return this.#pass();
    if (end || reservation.isPinned) return this.turns.pause();
    if (reservation.hasYielded) return this.#pass();
    this.turns.pause(() => {
      reservation.hasYielded = true;
      this.#pass();
    });
  }

  /** @param {string} sql */
  #admit(sql) {
    const { turns } = this;
    const reservation = this.#reservation;
    const locks = takesAdvisoryLock(sql);
    if ((locks && (turns.lockOwner ?? this) !== this) || (reservation?.isStale && readsSession(sql))) {
      throw turns.guard.refuse(
        `a statement needs a session of its own in ${turns.database}, but the block has used that database while a ` +
          "reserved connection was idle; release that connection before the other work",
      );
    }
    if (!reservation) return;
    if (locks) turns.lockOwner = this;
    if (/^\s*(INSERT|REPLACE)\b/i.test(sql)) reservation.isStale = false;
    reservation.isPinned ||= changesSession(sql);
  }

  /**
   * Resolves to false if the statement must be treated as any other.
   * @param {{verb: string, level?: string, isReadOnly: boolean}} control
   */
  async #control({ verb, level, isReadOnly }) {
    this.turns.requireLevel(level);
    if (verb === "commit" || verb === "rollback") {
      const end = this.#end;
      this.#end = undefined;
      await end?.(verb === "commit");
      return Boolean(end);
    }
    if (verb !== "set transaction") {
      if (this.#end) return false;
      this.hasBegun = true;
      this.#end = await this.#begin();
    }
    if (isReadOnly && this.#end && this.turns.isPostgresql) await this.turns.send("SET TRANSACTION READ ONLY");
    return true;
  }

  /** @returns {Promise<(commits: boolean) => Promise<unknown>>} */
  #begin() {
    return new Promise((begun, failed) => {
      const hold = () =>
        new Promise((commit, rollBack) => {
          begun((commits) => {
            (commits ? commit : rollBack)(undefined);
            return commits ? ended : ended.catch(() => {});
          });
        });
      /** @type {Promise<unknown>} */ const ended = this.turns.inTransaction(hold);
      ended.catch(failed);
    });
  }
}
