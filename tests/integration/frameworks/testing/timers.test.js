// Blocks under Jest's fake timers.
import { expect, jest, test } from "@jest/globals";
import { Client } from "assent-client";
import { sandbox } from "assent-client/testing";

import { deletePayments, pools } from "./bank.js";

test("a block commits, repeats and times out although the timers are fake", async () => {
  const cluster = await sandbox({ ledger: process.env.LEDGER_URL, shop: process.env.SHOP_URL });
  const db = new Client(cluster.url, { timeoutMs: 90_000 });
  let attempts = 0;
  async function insert({ ledger, shop }) {
    for (const each of [ledger, shop]) await each.query(`INSERT INTO payment VALUES ('${attempts}')`);
    if (attempts++ === 1) await ledger.query("DO 'BEGIN RAISE serialization_failure; END'");
  }
  jest.useFakeTimers({ doNotFake: ["nextTick"] });
  try {
    await db.atomic(pools, insert, { withinMs: 90_000 });
    jest.advanceTimersByTime(24 * 3600 * 1000);
    await db.retry(pools, insert, { withinMs: 90_000 });
    expect(attempts).toBe(3);
    const sleeping = db.atomic(pools, ({ ledger }) => ledger.query("SELECT pg_sleep(600)"), { timeLimitMs: 100 });
    await expect(sleeping).rejects.toMatchObject({ reason: "TIMED_OUT" });
  } finally {
    jest.useRealTimers();
    await deletePayments();
    await Promise.all([pools.ledger.end(), pools.shop.end(), cluster.close()]);
  }
});
