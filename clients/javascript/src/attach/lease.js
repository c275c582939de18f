// One use of a block's connection by a library, which takes it for a pooled connection of its own.
import { sqlOf } from "../control.js";

const MODE = "isolation level (serializable|repeatable read|read \\w+)|read only|read write|(?:not )?deferrable";
/** Drizzle and Kysely send these in lower case. Any other transaction control is the application's, and is refused. */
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
  #isStreaming = false;
  /** Whether statements are refused, because they are left over from a transaction that is ending or has ended. */
  #isOver = false;
  hasBegun = false;

  /** @param {import("./turns.js").Turns} turns @param {boolean} [ignoresCase] */
  constructor(turns, ignoresCase = false) {
    this.turns = turns;
    this.ignoresCase = ignoresCase;
  }

  /**
   * Resolves to the result of `perform`, or to `wrap` of the result of a statement that it has replaced.
   * @param {any[]} args @param {() => Promise<unknown>} perform @param {(result: object) => unknown} wrap
   * @returns {Promise<any>}
   */
  async run(args, perform, wrap) {
    const [sql, values] = statementOf(args);
    if (this.#isOver) throw this.turns.guard.refuse("an inner transaction has ended; await all of its statements");
    const control = controlOf(this.ignoresCase ? sql.toLowerCase() : sql);
    if (control && (await this.#control(control))) return wrap(resultOf(control.verb));
    const send = () => this.turns.send(sql, values, perform);
    return this.#end ? send() : this.turns.inTurn(send);
  }

  /**
   * Resolves to false if the statement must be treated as any other.
   * @param {{verb: string, level?: string, isReadOnly: boolean}} control
   */
  async #control({ verb, level, isReadOnly }) {
    this.turns.requireLevel(level);
    if (verb === "commit" || verb === "rollback") {
      const end = this.#end;
      if (!end) return verb === "rollback" && this.hasBegun; // Libraries roll back after a failed commit.
      this.#end = undefined;
      this.#isOver = true;
      await end(verb === "commit").finally(() => (this.#isOver = false));
      return true;
    }
    if (verb !== "set transaction") {
      if (this.#end) return false;
      this.hasBegun = true;
      this.#end = await this.turns.begin();
    }
    if (isReadOnly && this.#end && this.turns.isPostgresql) await this.turns.send("SET TRANSACTION READ ONLY");
    return true;
  }

  /**
   * Precedes a cursor or a stream, which keeps the turn until the release. Returns a promise if it must wait for that.
   * @param {any[]} args
   */
  stream(args) {
    if (!this.#end && !this.#isStreaming) {
      this.turns.seize();
      this.#isStreaming = true;
    }
    return this.turns.admit(...statementOf(args));
  }

  release() {
    if (this.#isStreaming) this.turns.pass();
    if (this.#end) this.turns.guard.forbid("a transaction that stays open after the release of its connection");
    this.#end?.(false);
    this.#end = undefined;
    this.#isStreaming = false;
    this.#isOver = this.hasBegun;
  }
}
