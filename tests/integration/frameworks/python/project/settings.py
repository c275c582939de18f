"""A project that has adopted Assent through its settings."""

import os

WORK = os.environ["WORK"]
SECRET_KEY, ROOT_URLCONF = "test", "pay.views"
COMMON = {"NAME": "bank", "USER": "app", "PASSWORD": "sesame", "ATOMIC_REQUESTS": True}
DATABASES = {"default": {**COMMON, "ENGINE": "django.db.backends.postgresql", "HOST": f"{WORK}/ledger"},
             "shop": {**COMMON, "ENGINE": "django.db.backends.mysql", "HOST": f"{WORK}/shop/socket"}}

INSTALLED_APPS = ["pay", "assent.django"]
ASSENT = {"URL": os.environ["GATEWAY"], "DATABASES": {"ledger": "default", "shop": "shop"}, "ONE_PHASE": True,
          "WITHIN": int(os.environ["DEADLINE"])}
TEST_RUNNER = "assent.django.testing.Runner"
