"""The model of documents.py. file_service.py copies it into an application of its own."""

from django.db import models

from leasehold.django import register


@register
class Document(models.Model):
    title = models.CharField(max_length=200)
    file = models.FileField(upload_to="documents/", blank=True, db_index=True)
