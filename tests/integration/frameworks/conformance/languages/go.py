"""The drivers of the Go package, which takes an id only before the block."""

from . import SHARDS

DRIVERS = {
    "stdlib": f"cancel joins partial escape {SHARDS}",
    "pq": "cancel single-statements escape",
    "pgxpool": f"bypass cancel joins partial escape {SHARDS}",
}
LIBRARIES = dict.fromkeys(["gorm", "sqlx", "ent"], "cancel nested shared locked-out pair escape")
PACKAGE = "native quiet elsewhere schema xa-readers confirmation late-begins"
BUDGETS = {"stdlib": 6, "pgxpool": 6}
