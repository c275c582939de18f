// Intercepts the statements on a driver's own connection, whichever library sends them.

/**
 * Returns a function that removes the tap. If `divert` returns a promise, that takes the place of the statement.
 * @param {any} connection A client of pg, or a connection of mysql2 with callbacks.
 * @param {(sql: string) => Promise<unknown> | undefined} divert
 * @param {(error: any) => Promise<void> | undefined} [recover] If its promise resolves, a failed statement is repeated.
 */
export function tap(connection, divert, recover) {
  const removers = ["query", "execute"].filter((name) => name in connection).map((name) => {
    const [method, isOwn] = [connection[name], Object.hasOwn(connection, name)];
    connection[name] = (/** @type {any[]} */ ...args) => {
      const callback = typeof args.at(-1) === "function" ? args.at(-1) : undefined;
      const sql = args[0]?.text ?? args[0]?.sql ?? args[0];
      const answer = typeof sql === "string" ? divert(sql) : undefined;
      if (answer && !callback) return answer;
      if (answer) {
        answer.then((result) => callback(null, result), callback);
        return { setMaxListeners() {} }; // Sequelize calls this on the command that mysql2 returns.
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
