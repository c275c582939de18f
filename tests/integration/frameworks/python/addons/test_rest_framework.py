import uuid

from django.test import Client
from django.urls import path
from project import ALIASES, Case, start

Item = start(["rest_framework", "assent.django"], atomic_requests=True, ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"])
urlpatterns = []


class RestFramework(Case):
    def test_rest_framework_rolls_both_databases_back_when_it_handles_an_error(self):
        from rest_framework.decorators import api_view
        from rest_framework.exceptions import ValidationError
        from rest_framework.response import Response

        @api_view(["POST"])
        def pay(_, status):
            for alias in ALIASES:
                Item.objects.using(alias).create(id=self.id_)
            if status == 400:
                raise ValidationError("declined")
            return Response()

        urlpatterns.append(path("<int:status>", pay))
        for status in 400, 200:
            self.id_ = uuid.uuid4().hex
            self.assertEqual((Client().post(f"/{status}").status_code, *map(self.stored, ALIASES)),
                             (status, status == 200, status == 200))
