"""A branch in a database that its participant does not see. Only the package can roll it back."""

from contextlib import closing
from unittest import mock

import assent
import psycopg
from assent.transport.http import Transport
from bank import DEADLINE, DRIVERS, GATEWAY, LEDGER, WORK, Case, connect, execute, insert, query

WITHIN = 600
db = assent.Client(GATEWAY, timeout=DEADLINE, one_phase=False)


class WrongServer(Case):
    def failures(self):
        """Yields ways to end a block that does not commit."""
        yield lambda t: None
        yield lambda t: t.check("dc1/absent", exists=True)
        with mock.patch.object(Transport, "call_id", side_effect=assent.Refused({"reason": "DENIED", "message": ""})):
            yield lambda t: None

    def test_nothing_stays_prepared_in_a_copy_of_a_mariadb_server(self):
        for _, driver in DRIVERS:
            with closing(driver.connect(unix_socket=f"{WORK}/copy/socket", user="root", database="bank")) as copy:
                for end in self.failures():
                    with self.assertRaises((assent.Aborted, assent.Refused)), db.atomic(shop=copy, within=WITHIN) as t:
                        execute(copy, insert(self.fresh()))
                        end(t)
                    self.assertEqual(execute(copy, "XA RECOVER"), [])

    def test_nothing_stays_prepared_in_another_postgresql_database_after_a_commit_in_the_right_one(self):
        with closing(connect("ledger")) as ledger, db.atomic(ledger=ledger, within=WITHIN):
            execute(ledger, insert(self.fresh()))
        with closing(psycopg.connect(LEDGER.replace("/bank", "/postgres"))) as other:
            for end in self.failures():
                with self.assertRaises((assent.Aborted, assent.Refused)), db.atomic(ledger=other, within=WITHIN) as t:
                    execute(other, "SELECT txid_current()")
                    end(t)
                self.assertEqual(query("ledger", "SELECT gid FROM pg_prepared_xacts"), [])
