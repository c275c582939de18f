from project import Case, start

Item = start(["cachalot", "assent.django"])


class Cachalot(Case):
    def test_cachalot_caches_only_what_has_committed(self):
        self.check_cache(Item)
