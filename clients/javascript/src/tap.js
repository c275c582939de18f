// Intercepts the statements on a driver's own connection, whichever library sends them.
import { sqlOf } from "./control.js";

/**
 * Returns a function that removes the tap. If `divert` returns a promise, that takes the place of the statement.
 * @param {any} connection A client of pg, or a connection of mysql2 with callbacks.
 * @param {(sql: string) => Promise<unknown> | undefined} divert
 * @param {object} [hooks]
 * @param {(error: any) => Promise<void> | undefined} [hooks.recover] If its promise resolves, a failed statement is
 *   repeated.
 * @param {(sql: string, values: unknown) => Promise<unknown> | undefined} [hooks.before] A statement of pg waits for
 *   its promise.
 */
export function tap(connection, divert, hooks = {}) {
  const { recover, before } = hooks;
  const removers = ["query", "execute"].filter((name) => name in connection).map((name) => {
    const [method, isOwn] = [connection[name], Object.hasOwn(connection, name)];
    connection[name] = (/** @type {any[]} */ ...args) => {
      const callback = typeof args.at(-1) === "function" ? args.at(-1) : undefined;
      const sql = sqlOf(args[0]);
      const answer = sql === undefined ? undefined : divert(sql);
      if (answer && !callback) return answer;
      if (answer) {
        answer.then((result) => callback(null, result), callback);
        return { setMaxListeners() {} }; // Sequelize calls this on the command that mysql2 returns.
      }
      const ready = before?.(sql ?? "", Array.isArray(args[1]) ? args[1] : args[0]?.values);
      if (ready) {
        const sent = ready.then(() => method.apply(connection, args));
        if (!callback && !args[0]?.submit) return sent;
        sent.catch(callback ?? ((error) => args[0].emit("error", error)));
        return args[0]?.submit ? args[0] : undefined; // A cursor or a stream is its own result.
      }
      if (!recover || !callback) return method.apply(connection, args);
      return method.call(connection, ...args.slice(0, -1), (/** @type {any[]} */ ...outcome) => {
        const recovery = outcome[0] && recover(outcome[0]);
        if (recovery) recovery.then(() => void method.apply(connection, args), callback);
        else callback(...outcome);
      });
    };
    return () => (isOwn ? (connection[name] = method) : delete connection[name]);
  });
  return () => removers.splice(0).reverse().forEach((remove) => remove());
}
