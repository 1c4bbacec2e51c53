import os

from django.db import migrations

from leasehold.django import InstallGuard, InstallOutbox


class Migration(migrations.Migration):
    operations = (
        migrations.RunSQL("CREATE TABLE contract (id int PRIMARY KEY, rate int NOT NULL, memo varchar(40))"),
        InstallOutbox(),
        InstallGuard(os.environ["GUARD_SCRIPT"]),
    )
