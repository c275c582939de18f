"""The drivers of the Node.js package."""

from . import SHARDS

DRIVERS = {
    "pools": f"cancel joins partial single-statements escape {SHARDS}",
    "clients": "bypass cancel",
    "knex": "framework cancel nested joins partial escape",
    "typeorm": "framework cancel hook after no-kills nested listen shared joins partial escape",
    "sequelize+adopted": "framework native after no-kills nested shared ambient",
}
LIBRARIES = {"prisma": "cancel nested shared switching", "drizzle": "cancel nested shared",
             "kysely": "cancel nested shared"}
PACKAGE = "id quiet schema elsewhere xa-readers confirmation"
BUDGETS = {"pools": 6}
