"""What the suite knows about each package. The module for a language has these names:

DRIVERS    the traits of each driver
LIBRARIES  the same for the libraries, which the variable LIBRARIES selects instead of the drivers
PACKAGE    the traits of all drivers
BUDGETS    the most requests to the servers for a warm block that writes a row in PostgreSQL and one in MariaDB,
           including the two writes

A driver with no-calls lacks the methods that the scenarios call. One with no-kills sends the same messages as another.
One with only-traits shares its code with another, and runs only the scenarios that ask for a trait. One with no-pooler
names its prepared statements, which PgBouncer 1.18 cannot pool. One with framework is sampled for kills.

These traits change the round trips to a distant database:
  joined-begin    The begin travels with the first statement in PostgreSQL.
  late-begins     Each of two databases begins at its first use, in a round trip of its own.
  parsing         A new statement needs a request of its own in PostgreSQL, with or without Assent.
  asks-read-only  MySQL's driver asks whether the session is read-only before a write, with or without Assent.
  switching       Without its option, the driver needs a request to allow several statements in MySQL.
  switches-early  The package sends that request before the begin, and thus before any row is locked.

The other traits name optional steps."""

SHARDS = "locked-out first-use pair crowded"
