"""The drivers of the Java package."""

import os

CONNECTOR_J = "joined-begin asks-read-only" + " switching switches-early" * (
    "allowMultiQueries" not in os.environ.get("DATABASES", ""))
DRIVERS = {
    "jta": "bypass hook robust native quiet schema elsewhere id joins locked-out first-use crowded single-statements "
           f"escape {CONNECTOR_J}",
    "spring": f"framework only-traits listen entity sequence replica read-only queried escape {CONNECTOR_J}",
}
LIBRARIES = {}
PACKAGE = "confirmation"
BUDGETS = {"jta": 6}
