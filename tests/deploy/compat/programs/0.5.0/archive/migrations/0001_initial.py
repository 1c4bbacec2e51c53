from django.db import migrations, models

from leasehold.django import InstallOutbox


class Migration(migrations.Migration):
    operations = (
        migrations.CreateModel(
            "Document", [("id", models.IntegerField(primary_key=True)), ("file", models.FileField(db_index=True))]
        ),
        InstallOutbox(),
    )
