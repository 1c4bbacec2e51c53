import os

from archive.models import Document
from django.core.files.base import ContentFile
from django.db import migrations

from leasehold.django import InstallGuard, InstallOutbox


def save_a_file_before_the_outbox(_, editor):
    if editor.connection.alias == "default":
        Document.objects.create(file=ContentFile(b"text", "seed.txt")).delete()


class Migration(migrations.Migration):
    operations = (
        migrations.RunSQL("CREATE TABLE contract (id int PRIMARY KEY, rate int NOT NULL, memo varchar(40))"),
        migrations.RunPython(save_a_file_before_the_outbox, atomic=False),
        InstallOutbox(),
        InstallGuard(os.environ["GUARD_SCRIPT"]),
    )
