// Inside a snapshot, refuses the reads that an ORM or Knex would run on another connection than the snapshot's.
import { currentSnapshots } from "./context.js";
import { firstWordOf } from "./control.js";
import { invalid } from "./errors.js";

const NOT_READING = /^(INSERT|UPDATE|DELETE|REPLACE|BEGIN|START|COMMIT|ROLLBACK|SAVEPOINT|RELEASE|SET)$/i;

/**
 * Call this for each statement that is not on the connection of a snapshot. It throws if the statement must not run.
 * @param {object} identity That of the source's driver. @param {unknown} sql
 */
export function checkRead(identity, sql) {
  const database = currentSnapshots()
    ?.find(({ databases }) => databases.has(identity))
    ?.databases.get(identity);
  if (database === undefined || NOT_READING.test(firstWordOf(String(sql)))) return;
  throw invalid(
    `this read of ${database} would not see the snapshot; use the object that the block receives, ` +
      "or read after the block has returned",
  );
}
