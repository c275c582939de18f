from django.db import models


class Payment(models.Model):
    id = models.IntegerField(primary_key=True)
    refunds = models.ForeignKey("self", models.CASCADE, null=True)
