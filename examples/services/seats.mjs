import { Refusal, Service, readSecrets } from "assent-client/service";
import { createServer } from "node:http";
import pg from "pg";

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL }).on("error", console.error);
const service = new Service(pool, {
  secrets: readSecrets(process.env.SECRET_FILE),
  async prepare(tx, { payload: { flight } }) {
    const { rows } = await tx.query(
      "UPDATE flight SET available = available - 1, reserved = reserved + 1 " +
        "WHERE name = $1 AND available > 0 RETURNING available",
      [flight],
    );
    if (rows.length === 0) throw new Refusal("no seat is available");
    return { left: rows[0].available };
  },
  async commit(tx, { payload: { flight } }) {
    await tx.query("UPDATE flight SET reserved = reserved - 1, sold = sold + 1 WHERE name = $1", [flight]);
  },
  async abort(tx, { payload: { flight } }) {
    await tx.query("UPDATE flight SET reserved = reserved - 1, available = available + 1 WHERE name = $1", [flight]);
  },
});
await service.createTable();
createServer(service.handler).listen(8001, "127.0.0.1");
