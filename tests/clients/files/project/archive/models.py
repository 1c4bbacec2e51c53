import os

from django.core.files import storage
from django.db import models

from leasehold.django import register


class Overwriting(storage.FileSystemStorage):
    def get_available_name(self, name, max_length=None):
        self.delete(name)
        return name


def store(folder, its_class=storage.FileSystemStorage):
    return its_class(os.path.join(os.environ["STORES"], folder))


class Visible(models.Manager):
    def get_queryset(self):
        return super().get_queryset().filter(is_hidden=False)


class Folder(models.Model):
    pass


@register
class Document(models.Model):
    folder = models.ForeignKey(Folder, models.CASCADE, null=True)
    title = models.CharField(max_length=40, null=True, unique=True)
    file = models.FileField(blank=True, db_index=True)
    preview = models.FileField(null=True, default="none.png", db_index=True)
    is_hidden = models.BooleanField(default=False)
    objects = Visible()

    class Meta:
        base_manager_name = "objects"


class Draft(Document):
    class Meta:
        proxy = True


@register
class Contract(Document):
    signature = models.FileField(blank=True, db_index=True)


@register(delay=60)
class Scan(models.Model):
    """Nothing refers to it, so a cascade does not load its rows."""

    folder = models.ForeignKey(Folder, models.CASCADE, null=True)
    file = models.FileField(max_length=30, storage=store("scans", Overwriting), db_index=True)


@register(fields=["file"])
class Note(models.Model):
    file = models.FileField(storage=getattr(storage, "InMemoryStorage", lambda: store("notes"))(), db_index=True)
    kept = models.FileField(blank=True, db_index=True)


VAULT = store("vault")


class FileByRow(models.FileField.attr_class):
    def __init__(self, instance, field, name):
        super().__init__(instance, field, name)
        self.storage = VAULT if instance.is_private else field.storage


class FieldByRow(models.FileField):
    attr_class = FileByRow


@register(storages=[VAULT])
class Passport(models.Model):
    is_private = models.BooleanField()
    file = FieldByRow(db_index=True)


class Link(models.Model):
    """It is not registered. Its second storage is a folder of the default one."""

    file = models.FileField(blank=True, storage=store("media"))
    inner = models.FileField(blank=True, storage=store("media/inner"))


class Comment(models.Model):
    document = models.ForeignKey(Document, models.CASCADE)
    text = models.TextField(blank=True)
