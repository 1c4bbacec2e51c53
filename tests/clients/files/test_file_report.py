"""The report of a plain Deleter, and its check of declared columns, on each server."""

import json
import os
import re
import secrets
from urllib.parse import quote, unquote

import psycopg2
import pymysql
import pytest

from folders import DAY, Folder, among_tenants
from frameworks import leasehold
from leasectl import Leasectl
from outboxes import SERVERS, app_on

CDN = "https://cdn.example/"


@pytest.fixture(params=SERVERS)
def site(request, bare_place, tmp_path):
    with app_on(request.param, request, Leasectl.of(bare_place)) as app:
        yield Folder(app, tmp_path)


@pytest.fixture
def schema(site):
    name, what = f"tenant_{secrets.token_hex(3)}", "DATABASE" if site.app.is_mysql else "SCHEMA"
    site.app.query(f"CREATE {what} {name}")
    yield name
    site.app.query(f"DROP {what} {name}{' CASCADE' * (not site.app.is_mysql)}")


def report(site, deleter, **options):
    """The details by type and subject, without the name of the application's own schema."""
    own = f"{site.app.database.name if site.app.is_mysql else 'public'}."
    found = deleter.report(site.kind, **options)
    return {(one.type, one.subject.removeprefix(own)): one.detail.replace(own, "") for one in found}


def of_type(found, wanted):
    return {subject: detail for (its_type, subject), detail in found.items() if its_type == wanted}


def test_report__changes_nothing_and_its_advice_keeps_the_files(site, schema):
    hidden = {"history": "docs/old.pdf", "json": "docs/계약서.pdf", "html": "docs/사진 1.png", "tenant": "docs/t.pdf"}
    site.put("used", "shared", "dropped", "orphan\tx", "logo.png", *hidden.values()), site.put("new", is_old=False)
    site.use("used", "shared", "lost"), site.call("enqueue_all", ["shared", "dropped"], delay=DAY)
    site.app.query(
        "CREATE TABLE post (history varchar(99), data json, `body%` text)".replace(
            "`", "`" if site.app.is_mysql else '"'
        )
    )
    values = hidden["history"], json.dumps({"a": [hidden["json"]]}), f'<img src="{CDN}{quote(hidden["html"])}">'
    site.app.query("INSERT INTO post VALUES (%s, %s, %s), (NULL, NULL, '')", *values)
    site.app.query(f"CREATE TABLE {schema}.paper AS SELECT '{hidden['tenant']}' AS path")
    before, progress = (site.files(), site.app.keys()), []

    found = report(site, site.deleter(), progress=progress.append)
    assert (site.files(), site.app.keys()) == before and "read all 10 objects" in progress
    assert of_type(found, "queued") == {
        "shared": "would be kept: in use by document.file",
        "dropped": "would be quarantined",
    }
    old = dict.fromkeys(["orphan\tx", "logo.png", *hidden.values()], "older than the delay")
    assert of_type(found, "orphan") == old | {"new": "newer than the delay"}
    assert of_type(found, "missing") == {"lost": "in use by document.file"}
    assert of_type(found, "total") == {"used": "2", "queued": "2", "quarantined": "0", "orphan": "7", "missing": "1"}
    advice = {column: detail.split()[0] for column, detail in of_type(found, "column").items()}
    assert advice == {
        "post.history": "holds",
        "post.data": "contains",
        "post.body%": "contains",
        f"{schema}.paper.path": "holds",
    }
    assert str(leasehold.Finding("orphan", "orphan\tx", 8, "")) == "orphan\torphan\\u0009x\t8\t"

    skipped = of_type(report(site, site.deleter(keep=["logo.*"]), queue=""), "skipped")
    assert skipped.keys() == {*hidden.values(), "orphan\tx"} and site.app.keys() == before[1]
    declared = [leasehold.Column(name, contains=verb == "contains") for name, verb in advice.items()]
    found = report(site, site.deleter(*declared), queue="")
    assert not of_type(found, "column") and of_type(found, "orphan").keys() == {"orphan\tx", "logo.png", "new"}
    assert site.app.keys() == ["dropped", "logo.png", "shared"] and site.app.keys("due_at < NOW()") == []


@pytest.mark.parametrize("count", [3, 100, 1500], ids=["narrowed", "a bundle", "in one pass"])
def test_columns__find_urls_texts_and_tenants(site, schema, count):
    site.app.query(f"CREATE TABLE {schema}.document AS SELECT 'of a tenant' AS file")
    site.app.query("CREATE TABLE member (avatar varchar(200), bio text)")
    site.app.query(
        "INSERT INTO member VALUES (%s, 'See a_b.png'), ('https://other/own.png', '')", CDN + quote("얼굴.png")
    )
    url = leasehold.Column("member.avatar", key=lambda url: unquote(url[len(CDN) :]) if url.startswith(CDN) else None)
    in_use = leasehold.Columns("document.file", url, leasehold.Column("member.bio", contains=True))
    keys = ["of a tenant", "얼굴.png", "a_b.png", "own.png", "b_a.png", *map(str, range(count))]
    with site.connect() as connection:
        found = {key: label.split(".", 1) for key, label in in_use(connection, keys).items()}
    assert {key: column for key, (_, column) in found.items()} == {
        "of a tenant": "document.file",
        "얼굴.png": "member.avatar",
        "a_b.png": "member.bio",
    }
    assert found["of a tenant"][0] == schema


@pytest.mark.parametrize("site", ["mariadb"], indirect=True)
def test_columns__take_a_database_with_an_outbox_for_a_copy(request, site):
    site.use("a")
    with app_on("mariadb", request) as copy, site.connect() as connection:
        copy.load(site.app.dump()), site.app.query("DELETE FROM document")
        assert leasehold.Columns("document.file")(connection, ["a"]) == {}
        assert leasehold.Columns(name := f"{copy.database.name}.document.file")(connection, ["a"]) == {"a": name}


@pytest.mark.parametrize("site", ["postgresql"], indirect=True)
def test_columns__refuse_to_answer_without_sight_of_all_rows(site, schema):
    role = f"worker_{secrets.token_hex(3)}"
    site.app.query(f"CREATE ROLE {role}; GRANT SELECT ON document TO {role}"), site.use("a")
    site.app.ending.callback(site.app.query, f"DROP OWNED BY {role}; DROP ROLE {role}")

    def answer_after(statement, column="document.file"):
        site.app.query(statement)
        with psycopg2.connect(site.app.database.conninfo, options=f"-c role={role}") as connection:
            try:
                return list(leasehold.Columns(column)(connection, ["a"]))
            except leasehold.LeaseError as error:
                return str(error)

    assert "row-level security" in answer_after("ALTER TABLE document ENABLE ROW LEVEL SECURITY")
    assert "row-level security" in answer_after("CREATE POLICY own ON document USING (file <> 'a')")
    assert answer_after(f"CREATE POLICY cleanup ON document FOR SELECT TO {role} USING (true)") == ["a"]
    assert "row-level security" in answer_after("CREATE POLICY but ON document AS RESTRICTIVE USING (file <> 'a')")
    assert answer_after(f"ALTER ROLE {role} BYPASSRLS") == ["a"]
    assert answer_after(f"CREATE VIEW {schema}.document AS TABLE document") == ["a"]
    site.app.query(f"DROP VIEW {schema}.document")
    assert f"{schema}.document.file cannot be" in answer_after(f"CREATE TABLE {schema}.document (file text)")
    assert answer_after("SELECT 1", "public.document.file") == ["a"]
    assert "sees no column document.path" in answer_after("SELECT 1", "document.path")


def test_columns__find_a_key_that_is_no_part_of_its_value(site):
    site.use("a.png")
    in_use = leasehold.Columns(leasehold.Column("document.file", key=lambda name: f"images/{name}"))
    with site.connect() as connection:
        assert list(in_use(connection, ["images/a.png", "images/b.png"])) == ["images/a.png"]


def test_columns__name_the_value_that_a_key_function_fails_for(site):
    site.use("100%.png")
    in_use = leasehold.Columns(leasehold.Column("document.file", key=lambda name: name % ()))
    with site.connect() as connection, pytest.raises(leasehold.LeaseError, match=r"document\.file .* '100%\.png'"):
        in_use(connection, ["a.png"])


def test_columns__ask_the_server_for_no_pattern_of_a_whole_bundle(site, monkeypatch):
    site.use("see 7.png")
    queries, stream = [], leasehold._files.column_reader.stream
    monkeypatch.setattr(
        leasehold._files.column_reader, "stream", lambda *call: queries.append(call[1]) or stream(*call)
    )
    in_use = leasehold.Columns(leasehold.Column("document.file", contains=True))
    with site.connect() as connection:
        for keys in ["7.png", "8.png"], [f"{number}.png" for number in range(100)]:
            assert list(in_use(connection, keys)) == ["7.png"]
    assert [query.count(" LIKE ") for query in queries] == [2, 0]


def test_report__names_the_schemas_that_keep_files_or_cannot_be_read(site):
    site.app.query("DROP TABLE document"), site.put("own.png", "tenant.png", "backup.png")
    user, password = among_tenants(site.app)
    login = site.shop.login | {"user": user, "password": password}

    def findings(*ignore, **options):
        columns = leasehold.Columns("document.file", ignore=ignore)
        driver = pymysql if site.app.is_mysql else psycopg2
        with leasehold.testing.Kit():  # for its outbox
            deleter = leasehold.Deleter(columns, site.store, database=lambda: driver.connect(**login))
            found = report(site, deleter, **options)
        return [
            f"{its_type} {re.sub('_.*', '', subject)}"
            for its_type, subject in found
            if its_type not in ("total", "folder")
        ]

    with pytest.raises(leasehold.LeaseError, match=r"secret_\w+.document.file cannot be checked"):
        findings()
    with pytest.raises(leasehold.LeaseError, match=r"add the pattern (secret_\w+)\.\*"):
        findings("secret*")
    suffix = user.removeprefix("worker_")
    assert findings(f"secret_{suffix}.*") == ["elsewhere backup", "elsewhere tenant"]
    assert findings(f"secret_{suffix}.*", f"backup_{suffix}.*", queue="") == ["orphan backup.png", "elsewhere tenant"]


def test_report__reads_each_column_once(site, monkeypatch):
    names, queries = [f"{number}.png" for number in range(2500)], []
    site.put(*names), site.use(names[0]), site.app.query("CREATE TABLE post (body text)")
    site.app.query("INSERT INTO post VALUES (%s)", " ".join(names[:2000:2]))
    stream = leasehold._files.column_reader.stream
    monkeypatch.setattr(
        leasehold._files.column_reader, "stream", lambda *call: queries.append(call[1]) or stream(*call)
    )
    monkeypatch.setattr(leasehold._files.column_reader.ColumnReader, "values_equal_to", None)
    found = report(site, site.deleter(leasehold.Column("post.body", contains=True)))
    assert of_type(found, "orphan").keys() == set(names) - set(names[:2000:2]) and len(queries) == 2


def test_report__queues_nothing_if_a_column_may_name_more_orphans(site, monkeypatch):
    site.put("used.png", "a.png", "b.png", "c.png"), site.use("used.png")
    site.app.query("CREATE TABLE history (file text)")
    site.app.query("INSERT INTO history VALUES ('a.png'), ('b.png'), ('c.png')")
    monkeypatch.setattr("leasehold._files.column_search.ROWS_MAX", 2)
    with pytest.raises(leasehold.LeaseError, match="history.file names orphans"):
        report(site, site.deleter(), queue="")
    assert site.app.keys() == []
    columns = leasehold.Columns("document.file", ignore="*.history.*")
    report(site, leasehold.Deleter(columns, site.store, database=site.connect), queue="")
    assert site.app.keys() == ["a.png", "b.png", "c.png"]


def test_report__queues_nothing_in_doubt(site):
    def refusal(deleter):
        with pytest.raises(leasehold.LeaseError) as raised:
            report(site, deleter, queue="")
        assert site.app.keys() == []
        return str(raised.value)

    absent = leasehold.Deleter(leasehold.Columns(), leasehold.FolderStore(site.path / "x"), database=site.connect)
    assert "cannot be listed" in refusal(absent) and "lists no file" in refusal(site.deleter())
    site.put("a.png", "b.png", "c.png", "docs/d.png", "e.png")
    assert "has 0 of the files in use" in refusal(site.deleter())
    site.use("a.png", f"{CDN}b.png", "./C.png")
    assert "lacks 2" in refusal(site.deleter())
    site.put("f"), site.use("f")
    assert of_type(report(site, site.deleter(), queue="docs/"), "total")["newly queued"] == "1"
    found = report(site, site.deleter(), queue="")
    assert (list(of_type(found, "mentioned")), list(of_type(found, "skipped"))) == (["b.png"], ["c.png"])
    assert site.app.keys() == ["docs/d.png", "e.png"]


@pytest.mark.default_for("postgresql")
def test_orphan__is_kept_by_its_name_in_any_encoding(site):
    spelled = {
        "my photo.png": f"{CDN}my%20photo.png",
        "docs/사진.png": CDN + quote("docs/사진.png"),
        "docs/R&D.png": f"{CDN}docs/R&amp;D.png",
        "docs/moved.png": "https://old.example/docs/moved.png",
        "docs/flat.png": "https://old.example/x/flat.png?v=2",
    }
    used = [f"u/{number}/face.png" for number in range(3)]
    site.put(*spelled, *used, "u/9/face.png", "backup/a.sql"), site.use(*spelled.values(), *(CDN + one for one in used))

    def findings(key, **options):
        columns = leasehold.Columns(leasehold.Column("document.file", key=key))
        return report(site, leasehold.Deleter(columns, site.store, database=site.connect), queue="", **options)

    asked = []
    found = findings(lambda url: url[len(CDN) :] if url.startswith(CDN) else None, confirm=asked.append)
    assert (asked, site.app.keys()) == ([1], []) and "[keys_differ]" in found["doubt", "keys"]
    assert of_type(found, "mentioned").keys() == {*spelled} - {"docs/flat.png"}
    assert of_type(found, "skipped").keys() == {"docs/flat.png", "backup/a.sql"}
    assert {name: "your application uploads" in text for name, text in of_type(found, "folder").items()} == {
        "backup/": False,
        "u/": True,
    }
    assert of_type(found, "total")["mentioned"] == "4"
    with site.connect() as connection:
        naive = leasehold.Columns(leasehold.Column("document.file", key=lambda url: url.removeprefix(CDN)))
        assert naive(connection, [*spelled, "u/9/face.png"]).keys() == {*spelled} - {"docs/flat.png"}
        without_the_old_host = leasehold.Columns(leasehold.Column("document.file", key=leasehold.url_key(CDN)))
        assert list(without_the_old_host(connection, ["docs/moved.png", "backup/a.sql"])) == ["docs/moved.png"]
    site.put(".quarantine/docs/moved.png"), (site.path / "docs/moved.png").unlink()
    assert "and restore it" in findings(leasehold.url_key(CDN), confirm=lambda _: False)["mentioned", "docs/moved.png"]
    found = findings(leasehold.url_key(CDN, "https://old.example"))
    assert of_type(found, "mentioned").keys() == {"docs/R&D.png"} and ("doubt", "keys") not in found
    assert site.app.keys() == ["docs/moved.png", "u/9/face.png"]


@pytest.mark.default_for("postgresql")
def test_columns__are_read_whatever_their_type_or_refused(site):
    text = "'<img src=\"/사진 1.png\">'"
    if site.app.is_mysql:
        kinds = {"longblob": text, "json": "JSON_ARRAY('사진 1.png')"}
    else:
        large = f"lo_from_bytea(0, convert_to({text}, 'UTF8'))"
        kinds = {
            "oid": large,
            "bigint": f"{large}::bigint",
            "text": f"{large}::text",
            "bytea": f"convert_to({text}, 'UTF8')",
        }
        kinds |= {"text[]": "ARRAY['사진 1.png', 'b']", "jsonb": "to_jsonb('사진 1.png'::text)"}
    site.put("사진 1.png", "orphan.png", "used"), site.use("used")
    for sort, value in kinds.items():
        site.app.query(f"CREATE TABLE post (body {sort})"), site.app.query(f"INSERT INTO post VALUES ({value}), (NULL)")
        if sort in ("oid", "text"):
            site.app.query("INSERT INTO post VALUES ('4000000000')")  # its large object is gone
            assert ("column", "post.body") in report(site, site.deleter())
        for contains in {True, sort in ("longblob", "text", "bytea", "bigint")}:
            column = leasehold.Column("post.body", contains=contains)
            with site.connect() as connection:
                assert list(leasehold.Columns(column)(connection, ["사진 1.png", "orphan.png"])) == ["사진 1.png"]
            found = report(site, site.deleter(column))
            assert (list(of_type(found, "orphan")), of_type(found, "missing")) == (["orphan.png"], {}), sort
        site.app.query("DROP TABLE post")
    zipped = ("blob", "UNHEX('1f8b08')") if site.app.is_mysql else ("bytea", "decode('1f8b08', 'hex')")
    with pytest.raises(leasehold.LeaseError, match="post.body cannot be checked.*UTF-8"):
        kept_by(site, *zipped, "orphan.png")


def kept_by(site, sort, value, *keys):
    site.app.query("DROP TABLE IF EXISTS post"), site.app.query(f"CREATE TABLE post (body {sort})")
    site.app.query(f"INSERT INTO post VALUES ({value})")
    with site.connect() as connection:
        return list(leasehold.Columns(leasehold.Column("post.body", contains=True))(connection, list(keys)))


def test_columns_of_numbers_or_of_another_charset__stop_no_worker_that_can_read_them(site, caplog):
    assert kept_by(site, "int", "1234", "1234", "77") == ["1234"]
    assert "post.body holds numbers or times" in caplog.text
    if site.app.is_mysql:
        korean = f"UNHEX('{'사진 /a.png'.encode('euc-kr').hex()}')"
        assert kept_by(site, "blob", korean, "a.png", "b.png") == ["a.png"]
        with pytest.raises(leasehold.LeaseError, match="post.body cannot be checked.*UTF-8"):
            kept_by(site, "blob", korean, "사진.png")


@pytest.mark.default_for("postgresql")
@pytest.mark.parametrize("server", SERVERS)
def test_report__needs_no_outbox_and_passes_an_unreadable_folder(request, tmp_path, monkeypatch, server):
    def scandir(path):  # root could read any folder
        if str(path).endswith("lost+found"):
            raise PermissionError(13, "Permission denied")
        return real(path)

    with app_on(server, request) as app:
        site, real = Folder(app, tmp_path), os.scandir
        site.put("used", "orphan", "lost+found/1"), site.use("used"), monkeypatch.setattr(os, "scandir", scandir)
        found = report(site, site.deleter())
        assert (list(of_type(found, "orphan")), list(of_type(found, "unreadable"))) == (["orphan"], ["lost+found/"])
        with pytest.raises(leasehold.LeaseError, match="no outbox"):
            report(site, site.deleter(), queue="")


def test_report__asks_a_function_and_bounds_its_search(site, monkeypatch):
    site.put("used.png", "orphan.png"), site.use("one", "two", "orphan.png")
    monkeypatch.setattr(leasehold._files.column_search, "ROWS_MAX", 2)
    deleter = leasehold.Deleter(lambda _, keys: {"used.png"} & set(keys), site.store, database=site.connect)
    found = report(site, deleter)
    assert of_type(found, "orphan").keys() == {"orphan.png"} and ("column", "document.file") not in found
    assert found["unsearched", "document.file"] == "only its first 2 rows were read"


def test_advice_for_an_index_of_thumbnails__frees_replaced_pictures_and_keeps_thumbnails(site):
    site.put("new.png", "old.png", "cache/9f86.jpg")
    site.use("new.png")
    site.app.query("CREATE TABLE thumbnail (entry text)")
    site.app.query("INSERT INTO thumbnail VALUES ('old.png new.png cache/9f86.jpg')")
    advice = report(site, site.deleter())["column", "thumbnail.entry"]
    assert re.search("ignore it .* index of thumbnails.* folder as files to keep", advice)
    columns = leasehold.Columns("document.file", ignore="*.thumbnail.entry", keep="cache/*")
    found = report(site, leasehold.Deleter(columns, site.store, database=site.connect), queue="")
    assert not of_type(found, "column") and site.app.keys() == ["old.png"]
