from django.db import models

from leasehold.django import register


@register
class Document(models.Model):
    id = models.IntegerField(primary_key=True)
    file = models.FileField(db_index=True)
