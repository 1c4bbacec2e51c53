# mypy: allow-subclassing-any

import django.db.models.deletion
import django.utils.timezone
from django.db import migrations, models

import shop.models


class Migration(migrations.Migration):
    initial = True

    operations = [
        migrations.CreateModel(
            name="Seller",
            fields=[
                ("id", models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID")),
                ("name", models.CharField(max_length=200)),
                ("picture", models.FileField(blank=True, db_index=True, upload_to=shop.models.picture_name)),
                ("account", models.CharField(max_length=64)),
                ("rate", models.DecimalField(decimal_places=4, max_digits=5)),
            ],
            options={
                "db_table": "seller",
            },
        ),
        migrations.CreateModel(
            name="Approval",
            fields=[
                ("id", models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID")),
                ("period", models.CharField(max_length=10)),
                ("seal", models.CharField(max_length=64)),
                ("approver", models.CharField(max_length=150)),
                ("approved_at", models.DateTimeField(auto_now_add=True)),
            ],
            options={
                "db_table": "approval",
                "constraints": [models.UniqueConstraint(fields=("period", "seal"), name="one_approval_a_seal")],
            },
        ),
        migrations.CreateModel(
            name="Sale",
            fields=[
                ("id", models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID")),
                ("amount", models.BigIntegerField()),
                ("booked_at", models.DateTimeField(db_index=True, default=django.utils.timezone.now)),
                ("seller", models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, to="shop.seller")),
            ],
            options={
                "db_table": "sale",
            },
        ),
        migrations.CreateModel(
            name="Payout",
            fields=[
                ("id", models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID")),
                ("period", models.CharField(max_length=10)),
                ("sales", models.BigIntegerField()),
                ("rate", models.DecimalField(decimal_places=4, max_digits=5)),
                ("amount", models.BigIntegerField()),
                ("seller", models.ForeignKey(on_delete=django.db.models.deletion.PROTECT, to="shop.seller")),
            ],
            options={
                "db_table": "payout",
                "constraints": [models.UniqueConstraint(fields=("period", "seller"), name="one_payout_a_period")],
            },
        ),
    ]
