from django.db import migrations, models


def add_index(apps, editor):
    """Django runs this in an atomic block, and MariaDB would refuse it in an XA transaction."""
    editor.connection.cursor().execute("CREATE INDEX pay_both ON pay_payment (refunds_id, id)")


class Migration(migrations.Migration):
    operations = (
        migrations.CreateModel("Payment", [("id", models.IntegerField(primary_key=True, serialize=False)),
                                           ("refunds", models.ForeignKey("pay.Payment", models.CASCADE, null=True))]),
        migrations.RunPython(add_index))
