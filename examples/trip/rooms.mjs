// A hotel chain's room service, with its data in a PostgreSQL database of its own.
//
//     node rooms.mjs PORT SECRET_FILE DATABASE_URL
import { Refusal, Service, readSecrets } from "assent-client/service";
import { createServer } from "node:http";
import pg from "pg";

async function prepare(tx, { id, payload: { hotel } }) {
  const { rowCount } = await tx.query(
    "UPDATE hotel SET available = available - 1, reserved = reserved + 1 WHERE name = $1 AND available > 0",
    [hotel],
  );
  if (rowCount === 0) throw new Refusal(`the ${hotel} has no room left`);
  console.log(`rooms: reserved a room at the ${hotel}`);
  return { voucher: `${hotel}/${id}` };
}

async function commit(tx, { payload: { hotel } }) {
  await tx.query("UPDATE hotel SET reserved = reserved - 1, sold = sold + 1 WHERE name = $1", [hotel]);
  console.log(`rooms: sold the room at the ${hotel}`);
}

async function abort(tx, { payload: { hotel } }) {
  await tx.query("UPDATE hotel SET reserved = reserved - 1, available = available + 1 WHERE name = $1", [hotel]);
  console.log(`rooms: released the room at the ${hotel}`);
}

const [port, secretFile, connectionString] = process.argv.slice(2);
const pool = new pg.Pool({ connectionString }).on("error", console.error);
const service = new Service(pool, { secrets: readSecrets(secretFile), prepare, commit, abort });
await service.createTable();
createServer(service.handler).listen(Number(port), "127.0.0.1", () => console.log("rooms: listening"));
