# ctest: LABEL guard TIMEOUT 300 TAKES 15
"""PostgreSQL's planner and MySQL's follow the same links for the same arguments."""

import pytest

from leasectl import DATA, YES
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
NODES = {
    False: "SELECT parent_no, role, table_name, CASE role WHEN 'child' THEN own_columns[1] ELSE parent_columns[1] END"
    " FROM lease.guard_member WHERE no > 0 ORDER BY no",
    True: "SELECT parent, role, table_name,"
    " SUBSTRING_INDEX(SUBSTRING_INDEX(on_sql, '`', IF(role = 'child', 2, 4)), '`', -1)"
    " FROM lease_guard.node WHERE no > 0 ORDER BY no",
}


@pytest.fixture(scope="module", params=["postgres", "mariadb_server"])
def database(request):
    database = request.getfixturevalue(request.param).create_database()
    for table, columns in TABLES.items():
        keys = [f", {one} int, FOREIGN KEY ({one}) REFERENCES {one.rstrip('12')} (id)" for one in columns.split()]
        database.query(f"CREATE TABLE {table} (id int PRIMARY KEY, about int{''.join(keys)})")
    yield database
    database.drop()


@pytest.mark.parametrize("options", PLANS)
def test_plan(database, build, options):
    is_mysql = hasattr(database, "url")
    leasectl = leasectl_for(build, database.url() if is_mysql else database.uri())
    added = leasectl("guard", "add", "sale", "--type", "sale", "--columns", "about", *options.split())
    if PLANS[options] is None:
        added.check(DATA)
        return
    added.check(YES)
    paths = [""]
    for parent, role, table, column in database.query(NODES[is_mysql]):
        paths.append(f"{paths[parent]}{'>' if role == 'child' else '<'}{table}.{column}")
    leasectl("guard", "remove", "sale").check(YES)
    assert sorted(paths[1:]) == sorted(PLANS[options].split())
