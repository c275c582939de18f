"""The drivers of the Node.js package."""

from . import SHARDS

DRIVERS = {
    "pools": f"cancel joins partial single-statements escape {SHARDS}",
    "clients": "bypass cancel escape",
    "knex": "framework cancel nested joins partial escape",
    "typeorm": "framework cancel hook after no-kills nested listen shared joins partial escape",
    "sequelize+adopted": "framework native after no-kills nested shared ambient escape",
}
LIBRARIES = {"prisma": "cancel nested shared switching escape", "drizzle": "cancel nested shared escape",
             "kysely": "cancel nested shared escape"}
PACKAGE = "id quiet schema elsewhere xa-readers confirmation"
BUDGETS = {"pools": 6}
