// The primary and the workers of node:cluster commit at the same time, with branch names that each derives itself.
import cluster from "node:cluster";
import { randomUUID } from "node:crypto";

import { PATIENT_MS, close, newClient, open, writeEverywhere } from "./harness.mjs";

const [db, sources] = [newClient(true), await open("pools")];
for (let count = 0; count < 10; count++) {
  await db.atomic(sources, writeEverywhere(randomUUID()), { withinMs: PATIENT_MS });
  if (cluster.isPrimary && count < 2) cluster.fork().on("exit", (status) => (process.exitCode ||= status ?? 1));
}
await close(sources);
cluster.worker?.disconnect();
