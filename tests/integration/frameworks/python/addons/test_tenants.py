from django.db import connection
from project import ALIASES, Case, sql, start

Item = start(["assent.django"], "django_tenants.postgresql_backend", TENANT_LIMIT_SET_CALLS=True)


class Tenants(Case):
    def test_django_tenants_writes_to_the_current_tenant_after_each_outcome(self):
        for tenant in "north", "south":
            sql("default", f"CREATE SCHEMA {tenant} CREATE TABLE item (LIKE public.item)")
            self.addCleanup(sql, "default", f"DROP SCHEMA {tenant} CASCADE")
        for transfer, commits in self.transfers():
            connection.set_schema("north")
            Item.objects.count()
            connection.set_schema("south")
            with transfer:
                for alias in ALIASES:
                    Item.objects.using(alias).create(id=self.id_)
            self.assertEqual((sql("default", "SELECT current_schema"), self.stored("default"), self.stored("shop")),
                             ([("south",)], commits, commits))
