"""The drivers of the Python package."""

DRIVERS = {
    "psycopg+pymysql": "bypass fork xa-readers nested joins partial single-statements reconnect",
    "psycopg2+MySQLdb": "bypass fork xa-readers",
    "dbutils": "framework",
    "sqlalchemy": "framework bypass hook after xa-readers nested listen shared joins locked-out crowded escape",
    "django": "framework bypass fork after robust xa-readers nested listen joins partial escape",
    "django-settings": "framework fork after robust nested listen shared queried joins locked-out joined-begin escape",
    "session+psycopg+aiomysql": "hook after xa-readers no-calls no-kills no-snapshots escape",
    "session+asyncpg+asyncmy": "hook after xa-readers no-calls no-kills no-snapshots no-pooler parsing escape",
    "psycopg-async": "cancel only-postgresql nested",
    "asyncpg": "cancel only-postgresql no-calls nested no-pooler",
}
LIBRARIES = {}
PACKAGE = "id native quiet elsewhere schema confirmation"
BUDGETS = {"psycopg+pymysql": 6, "psycopg2+MySQLdb": 9}
