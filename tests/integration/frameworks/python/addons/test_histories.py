from django.apps import apps
from django.core.management import call_command
from project import ALIASES, Case, start

Item = start(["reversion", "auditlog", "assent.django"])


class Histories(Case):
    @classmethod
    def setUpClass(cls):
        call_command("migrate", verbosity=0)
        # Django caches a content type even if its creation rolls back.
        apps.get_model("contenttypes.ContentType").objects.get_for_model(Item)

    def test_reversion_keeps_a_version_only_if_the_transfer_commits(self):
        import reversion
        from reversion.models import Version

        reversion.register(Item)
        for transfer, commits in self.transfers():
            with transfer, reversion.create_revision():
                for alias in ALIASES:
                    Item.objects.using(alias).create(id=self.id_)
            self.assertEqual((Version.objects.filter(object_id=self.id_).count(), self.stored("shop")),
                             (len(ALIASES) * commits, commits))

    def test_auditlog_keeps_an_entry_only_if_the_transfer_commits(self):
        from auditlog.models import LogEntry
        from auditlog.registry import auditlog

        auditlog.register(Item)
        for transfer, commits in self.transfers():
            with transfer:
                Item.objects.using("shop").create(id=self.id_)
            self.assertEqual((LogEntry.objects.filter(object_pk=self.id_).count(), self.stored("shop")),
                             (commits, commits))
