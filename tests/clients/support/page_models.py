"""The Django models that the manual's pages take for granted."""

MODELS = """
from django.db import models

class Contract(models.Model):
    rate = models.IntegerField()
    account = property(lambda self: f"account-{self.id}")

class Share(models.Model):
    contract = models.ForeignKey(Contract, models.CASCADE)

class Receipt(models.Model):
    period, contract_id, number = models.CharField(max_length=10), models.BigIntegerField(), models.TextField()
"""
