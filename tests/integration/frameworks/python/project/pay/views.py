from django.http import HttpResponse
from django.urls import path

from .models import Payment


def pay(request):
    Payment.objects.using("shop").create(id=1)
    Payment.objects.create(id=1, refunds_id=request.POST.get("refunds"))
    return HttpResponse()


urlpatterns = [path("pay", pay)]
