from project import WORK, Case, start

Item = start(["assent.django", "cacheops"], CACHEOPS_REDIS=f"unix://{WORK}/redis.socket",
             CACHEOPS={"auth.*": {"ops": "all", "timeout": 600}})


class Cacheops(Case):
    def test_cacheops_caches_only_what_has_committed(self):
        self.check_cache(Item)
