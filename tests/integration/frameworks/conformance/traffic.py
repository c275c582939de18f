"""Counts the requests that a package sends to the servers and to the gateway."""

import os
import time
import uuid

TRANSFER = ["row ledger", "row shop", "return committed"]


class Traffic:
    def __init__(self, relay, new_trial):
        self.relay, self.new_trial = relay, new_trial
        self.faults, self.http, self.sql = [], [], []

    def note(self, moment, request, server="gateway"):
        if moment == "request" and server != "depot":
            (self.http if server == "gateway" else self.sql).append(request)

    def run(self, driver, *steps):
        self.http, self.sql = [], []
        self.faults += self.new_trial(driver).run(steps)

    def require(self, holds):
        if not holds:
            self.faults.append(f"it sent {self.http} and {len(self.sql)} others: {[each[:60] for each in self.sql]}")

    def expired_names(self, driver):
        for _ in range(2):
            self.run(driver, *TRANSFER)
        self.require(b"POST" in self.http)

    def warm_block(self, driver):
        """After a pause, a pool tests its connections and a gateway its participants, so a block may be repeated."""
        end = time.monotonic() + int(os.environ["DEADLINE"])
        is_cheap = False
        while not is_cheap and not self.faults and time.monotonic() < end:
            self.run(driver, *TRANSFER)
            is_cheap = self.http == [b"PUT"] and 2 < len(self.sql) <= self.budgets[driver]
        self.require(is_cheap)

    def hot_key(self, driver):
        hot = ["row ledger", "row shop", f"check dc1/{uuid.uuid4().hex}"]
        self.run(driver, *hot, "relay overloaded", "return failed")
        for _ in range(2):  # The first one leaves its names to the second.
            self.run(driver, *hot, "return failed")
        self.require(not self.http and not any(b"PREPARE" in each for each in self.sql))
        self.run(driver, "write", "return committed")

    def check(self, budgets):
        """Yields the driver, the name and the faults of each check."""
        before, self.relay.step, self.budgets = self.relay.step, self.note, budgets
        self.expired_names(first := next(iter(budgets)))
        yield first, "a block does not use an expired name", self.faults
        self.relay.keeps_names = True
        for driver in budgets:
            for name, check in (("a warm block stays within its budget of requests", self.warm_block),
                                ("only a block on a hot key is refused before its prepare", self.hot_key)):
                self.faults = []
                check(driver)
                yield driver, name, self.faults
        self.relay.step, self.relay.keeps_names = before, False
