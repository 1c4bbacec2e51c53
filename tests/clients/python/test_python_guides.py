"""The programs of the Python pages on frameworks, guards and watches."""

from applications import python
from frameworks import client_of, stack_of, url_of
from pages import snippet, snippets
from processes import run
from served_programs import serve
from services import result_of, state_of
from shops import shop_on

MODELS = """
from django.db import models

class Contract(models.Model):
    rate = models.IntegerField()

    class Meta:
        db_table = "contract"

class Payout(models.Model):
    contract_id, rate = models.IntegerField(primary_key=True), models.IntegerField()

    class Meta:
        db_table = "payout"
"""


def in_django(stack, place, folder, program):
    (folder / "shop").mkdir(exist_ok=True)
    (folder / "shop/models.py").write_text(MODELS)
    settings = f"DATABASES={{'default': {stack.connection.settings_dict!r}}}, INSTALLED_APPS=['shop']"
    setup = f"import django.conf; django.conf.settings.configure({settings}); django.setup()\n"
    return run([*python(), "-c", setup + program], env=place.environment(), cwd=folder)


def test_frameworks(request, place, tmp_path):
    in_atomic, in_session, on_connection, with_asyncpg, with_psycopg = snippets(
        "python.md", "django", "session", "connection", "asyncpg", "psycopg"
    )
    with shop_on("coordinator", request) as shop, stack_of(shop, "django") as stack:
        contract = shop.contract()
        in_django(stack, place, tmp_path, in_atomic)
        run(
            [*python(), "-c", in_session + on_connection],
            env=place.environment() | {"SHOP_URL": url_of(shop, "postgresql+psycopg").render_as_string(False)},
        )
        assert shop.query("SELECT DISTINCT fence FROM payout") == [
            (result_of(place, "core-2026-07", "finished")["fence"],)
        ]
        command = ["env", f"SHOP_DSN={place.database.uri()}", *python(), "-c"]
        assert (
            serve(place, [*command, with_asyncpg], tmp_path, lambda _: state_of(place, "refund-1") == "finished") == 0
        )
        run([*command, with_psycopg], env=place.environment())
        assert shop.paid(contract) == [70, 70, 70] and shop.query("SELECT rate FROM payout WHERE rate < 0") == [(-30,)]
        assert state_of(place, "statement-2026-07") == "ready"


def test_tracing(place):
    setup = "from opentelemetry import trace; from opentelemetry.sdk.trace import TracerProvider\n"
    setup += "trace.set_tracer_provider(TracerProvider())\n"
    said = run([*python(), "-c", setup + snippet("python.md", "tracing")], env=place.environment())
    query = "SELECT traceparent FROM lease.timeline WHERE subject = 'traced-2026-07' AND event = 'finished'"
    assert place.database.value(query) == said.strip()


def test_basis(request, place, tmp_path):
    guarded, view, watched = snippets("python.md", "guard", "view", "watch")
    with shop_on("mariadb", request) as shop, stack_of(shop, "django") as stack, client_of(place) as client:
        contract = shop.guard(place).contract()
        for program, name in [(guarded, "guarded-2026-07"), (watched, "watched-2026-07")]:
            in_django(stack, place, tmp_path, program)
            assert result_of(place, name, "finished")["basis"] == "unchanged"
        assert shop.paid(contract) == [70, 70]
        with client.run("settlement", "july", [f"contract/{contract}"], database=stack.database):
            said = in_django(
                stack, place, tmp_path, f"{view}\nanswer = set_rate(None, 10, 1); print(answer, answer.content)"
            )
        assert "409" in said and '"run": "july"' in said
