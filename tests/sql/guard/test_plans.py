"""PostgreSQL's planner and MySQL's follow the same links for the same arguments."""

import pytest

from leasectl import DATA, NO, USAGE, YES
from mysql_guard import leasectl_for

# Each column named after a table, with or without a digit, is a foreign key to it.
TABLES = {
    "shop": "",
    "sale": "shop sale",
    "line": "sale shop line",
    "swap": "sale1 sale2",
    "note": "",
    "sign": "shop",
    "tax": "line",
}
# The options of a guard of `sale`, and its paths. `>` leads to a child and `<` to a reference, with the key's column.
PLANS = {
    "--child line": ">line.sale",
    "--child tax --child line": ">line.sale >line.sale>tax.line",
    "--child line --reference shop": ">line.sale <shop.shop >line.sale<shop.shop",
    "--reference shop --child sign": "<shop.shop <shop.shop>sign.shop",
    "--child swap": ">swap.sale1 >swap.sale2",
    "--child sale": ">sale.sale",
    "--reference sale": "<sale.sale",
    "--child swap --child note(about)=swap(id)": (
        ">swap.sale1 >swap.sale2 >swap.sale1>note.about >swap.sale2>note.about"
    ),
    "--child line --child line(line)=line(id)": ">line.sale >line.sale>line.line",
    "--reference shop --child sale(shop)=shop(id)": "<shop.shop <shop.shop>sale.shop",
    "--child tax": None,
}
# The same for the statements of --query, with the columns that they leave open in `sale`.
OWN = "sale s JOIN line l ON l.sale = s.id"
QUERIES = {
    "SELECT about FROM sale WHERE id = 1": ("", "shop, sale"),
    f"SELECT s.about, l.about FROM {OWN} WHERE s.id = 1": (">line.sale", "shop, sale"),
    "SELECT s.id FROM sale s, swap w WHERE w.sale1 = s.id": (">swap.sale1", "about, shop, sale"),
    "SELECT 1 FROM sale s JOIN swap w ON s.id IN (sale1, sale2)": (">swap.sale1 >swap.sale2", "about, shop, sale"),
    f"SELECT p.about FROM {OWN} JOIN shop p ON p.id = s.shop": (">line.sale <shop.shop", "about, sale"),
    f"SELECT p.about FROM {OWN} JOIN shop p ON p.id = l.shop": (">line.sale >line.sale<shop.shop", "about, shop, sale"),
    f"SELECT * FROM {OWN} JOIN shop p ON p.id = l.shop": (">line.sale <shop.shop >line.sale<shop.shop", ""),
    f"SELECT (SELECT sum(t.about) FROM tax t WHERE t.line = l.id) FROM {OWN}": (
        ">line.sale >line.sale>tax.line",
        "about, shop, sale",
    ),
    "SELECT g.about FROM sale s JOIN shop p ON p.id = s.shop LEFT JOIN sign AS g ON g.shop = p.id": (
        "<shop.shop <shop.shop>sign.shop",
        "about, sale",
    ),
    "WITH w AS (SELECT sale2 FROM swap) SELECT count(*) FROM (SELECT id FROM sale) d JOIN w ON w.sale2 = d.id": (
        ">swap.sale2",
        "about, shop, sale",
    ),
    "SELECT about FROM sale; -- FROM tax\nSELECT 'FROM swap;', about FROM line /* JOIN shop */": (
        ">line.sale",
        "shop, sale",
    ),
    "SELECT total FROM totals": (">line.sale", "about, shop, sale"),
    "SELECT s.about, n.about FROM sale s, note n": ("", "shop, sale"),
}
# The links that a query could also join through: from one parent of a row to its other, and a table's keys to itself.
OPEN_LINKS = {
    "SELECT 1 FROM sale s JOIN swap w ON s.id IN (sale1, sale2)": 2,
    f"SELECT * FROM {OWN} JOIN shop p ON p.id = l.shop": 6,
}
NODES = {
    False: "SELECT parent_no, role, table_name, CASE role WHEN 'child' THEN own_columns[1] ELSE parent_columns[1] END"
    " FROM lease.guard_member WHERE no > 0 ORDER BY no",
    True: "SELECT parent, role, table_name,"
    " SUBSTRING_INDEX(SUBSTRING_INDEX(on_sql, '`', IF(role = 'child', 2, 4)), '`', -1)"
    " FROM lease_guard.node WHERE no > 0 ORDER BY no",
}


@pytest.fixture(scope="module", params=["postgres", "any_mysql_server"])
def database(request):
    database = request.getfixturevalue(request.param).create_database()
    for table, columns in TABLES.items():
        keys = [f", {one} int, FOREIGN KEY ({one}) REFERENCES {one.rstrip('12')} (id)" for one in columns.split()]
        database.query(f"CREATE TABLE {table} (id int PRIMARY KEY, about int{''.join(keys)})")
    database.query(f"CREATE VIEW totals AS SELECT s.id, sum(l.about) AS total FROM {OWN} GROUP BY s.id")
    yield database
    database.drop()


@pytest.fixture
def leasectl(database, build):
    return leasectl_for(build, database.url() if hasattr(database, "url") else database.uri())


def paths_of(database):
    paths = [""]
    for parent, role, table, column in database.query(NODES[hasattr(database, "url")]):
        paths.append(f"{paths[parent]}{'>' if role == 'child' else '<'}{table}.{column}")
    return sorted(paths[1:])


@pytest.mark.parametrize("options", PLANS)
def test_plan(database, leasectl, options):
    added = leasectl("guard", "add", "sale", "--type", "sale", "--columns", "about", *options.split())
    if PLANS[options] is None:
        added.check(DATA)
        return
    added.check(YES)
    paths = paths_of(database)
    leasectl("guard", "remove", "sale").check(YES)
    assert paths == sorted(PLANS[options].split())


@pytest.mark.parametrize("query", QUERIES)
def test_plan__of_a_query(database, leasectl, tmp_path, query):
    file = tmp_path / "query.sql"
    file.write_text(query)
    is_unlinked = "note" in query
    added = leasectl("guard", "add", "sale", "--type", "sale", "--query", str(file), "-o", "json")
    lines = added.check(YES).json
    assert added.err.count("note is left open") == is_unlinked, added.err
    paths = paths_of(database)
    findings = [leasectl("guard", "check", *more, "-o", "json").json for more in ([], ["--query", str(file)])]
    leasectl("guard", "remove", "sale").check(YES)
    details = [line["detail"] for line in lines if not line["protected"]]
    editable = "".join(one.removeprefix("UPDATE of ") for one in details if one.startswith("UPDATE of "))
    assert (paths, editable) == (sorted(QUERIES[query][0].split()), QUERIES[query][1])
    assert [one["code"] for one in findings[1] if one["code"] != "related_not_guarded"] == [
        "read_not_guarded"
    ] * is_unlinked
    assert any("no guard includes it" in one for one in details) == is_unlinked
    links = [sorted(one["finding"] for one in both if one["code"] == "related_not_guarded") for both in findings]
    assert [len(one) for one in links] == [OPEN_LINKS.get(query, 0)] * 2, links


def test_strict__needs_a_query(leasectl):
    assert "--strict needs --query" in leasectl("guard", "add", "sale", "--type", "sale", "--strict").check(USAGE).err


def test_type__that_items_cover_is_not_shown_as_protected(leasectl):
    shown = [leasectl("guard", *words) for words in (("add", "sale", "--type", "file", "--columns", "about"), ("ls",))]
    leasectl("guard", "remove", "file").check(YES)
    for one in shown:
        assert "PROTECTED" not in one.out and "NOT BY ITEMS" in one.out and "items of cleanup" in one.check(YES).err


def test_query__leaves_no_table_open_that_another_guard_has(database, leasectl, tmp_path):
    file = tmp_path / "query.sql"
    add = ("guard", "add", "sale", "--type", "sale", "--query", str(file))
    file.write_text("SELECT s.about, r.price, r.fee FROM sale s, rate r")
    database.query("CREATE TABLE rate (id int PRIMARY KEY, price int, fee int)")
    for columns, code in ((("--columns", "price"), NO), ((), YES)):
        leasectl("guard", "add", "rate", "--type", "rate", *columns).check(YES)
        for more in (["--dry-run"], [], []):
            for done in (leasectl(*add, *more, "--strict").check(code), leasectl(*add, *more).check(YES)):
                assert ("rate is left open: the query reads fee" in done.err) == (code == NO)
                assert ("could read values that change" in done.err and "--child" in done.err) == (code == NO)
        for type in ("sale", "rate"):
            leasectl("guard", "remove", type).check(YES)
    database.query("DROP TABLE rate")
