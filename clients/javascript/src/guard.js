// Keeps a block from ending its transaction, and from using a connection after the block has ended.
import { controlInMysql, controlInPostgresql } from "./control.js";
import { Refused } from "./errors.js";

const STATEMENT_METHODS = ["query", "execute", "prepare"];
const FORBIDDEN_METHODS = ["beginTransaction", "commit", "rollback", "changeUser", "reset", "release"];

/** @param {object} target A connection or a prepared statement. @param {any} argument That of its query method. */
function transactionControlIn(target, argument) {
  const sql = argument?.text ?? argument?.sql ?? argument;
  if (typeof sql !== "string" || "statement" in target) return undefined;
  return "escapeIdentifier" in target ? controlInPostgresql(sql) : controlInMysql(sql);
}

export class Guard {
  /** Whether the block is still running. */
  open = true;
  /** @type {Refused | undefined} The first forbidden call. It fails the transaction even if the block catches it. */
  violation;

  /** @param {string} action */
  forbid(action) {
    const message = `${action} is not allowed inside atomic(); return from the block to commit, or throw to roll back`;
    const error = new Refused({ reason: "INVALID", message });
    this.violation ??= error;
    return error;
  }

  /** @param {object} target @param {string} method @param {unknown} argument */
  #refusalOf(target, method, argument) {
    if (!this.open) {
      // When Promise.all() rejects, its other tasks continue. Their statements would commit by themselves.
      const message = "the atomic() block has ended; await all of its statements before it returns";
      const error = new Refused({ reason: "INVALID", message });
      this.violation ??= error;
      return error;
    }
    const action = FORBIDDEN_METHODS.includes(method) ? `${method}()` : transactionControlIn(target, argument);
    return action === undefined ? undefined : this.forbid(action);
  }

  /**
   * Returns a proxy for a connection or a prepared statement.
   * @param {any} connection @param {boolean} [returnsEmitters] Whether its methods do not return promises.
   * @returns {any}
   */
  wrap(connection, returnsEmitters = false) {
    return new Proxy(connection, {
      get: (target, name) => {
        const member = target[name];
        if (typeof name !== "string" || typeof member !== "function") return member;
        if (!STATEMENT_METHODS.includes(name) && !FORBIDDEN_METHODS.includes(name)) return member;
        return (/** @type {any[]} */ ...args) => {
          const error = this.#refusalOf(target, name, args[0]);
          if (error === undefined) {
            const result = member.apply(target, args);
            const isStatement = name === "prepare" && !returnsEmitters;
            return isStatement ? result.then((/** @type {any} */ statement) => this.wrap(statement)) : result;
          }
          const callback = args.at(-1);
          if (typeof callback === "function") return queueMicrotask(() => callback(error));
          if (returnsEmitters || name === "release" || args[0]?.submit) throw error;
          return Promise.reject(error);
        };
      },
    });
  }
}
