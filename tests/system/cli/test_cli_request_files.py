"""What leasectl request makes of files as spreadsheets, inventories and other programs write them."""

import gzip

import pytest

from leasectl import DATA, USAGE, YES, Leasectl

TABLE = "key,size,owner\nc/1.gz,120,김철수\nc/음원 2.gz,033,\n"
ITEMS = {"c/1.gz": {"size": "120", "owner": "김철수"}, "c/음원 2.gz": {"size": "033"}}


@pytest.fixture
def read(build, tmp_path):
    def run(content, *options, name="input", **environment):
        (tmp_path / name).write_bytes(content.encode() if isinstance(content, str) else content)
        ctl = Leasectl(f"{build}/coordinator/cli/leasectl")
        return ctl("request", "cleanup", tmp_path / name, "--dry-run", "-o", "jsonl", *options, **environment)

    return run


def items(done, code=YES):
    return {row["lease"]: row.get("payload") for row in done.check(code).rows}


SAME = {
    "plain": TABLE,
    "Excel's CSV UTF-8": "\ufeff" + TABLE.replace("\n", "\r\n"),
    "Excel's Unicode text": TABLE.replace(",", "\t").replace("\n", "\r\n").encode("utf-16"),
    "big-endian": ("\ufeff" + TABLE).encode("utf-16-be"),
    "old Mac": TABLE.replace("\n", "\r"),
    "semicolons": "sep=;\n" + TABLE.replace(",", ";"),
    "spaces": TABLE.replace(",", ", "),
    "quotes": '"' + TABLE.replace(",", '","').replace("\n", '"\n"')[:-1],
    "title and blank rows": "Expired files,,\n,,\n" + TABLE + ",,\n\n",
    "empty last column": TABLE.replace("\n", ",\n"),
    "no final line end": TABLE[:-1],
    "gzip": gzip.compress(TABLE.encode()),
    "joined gzip": gzip.compress(TABLE[:20].encode()) + gzip.compress(TABLE[20:].encode()),
    "Korean title": TABLE.replace("key", "파일명"),
}


@pytest.mark.parametrize("variant", SAME)
def test_a_table_is_read_however_it_was_saved(read, variant):
    assert items(read(SAME[variant])) == ITEMS


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16", "cp949"])
def test_characters_survive_the_borders_of_chunks(read, encoding):
    names = [f"{n:x>30}" for n in range(3000)] + [f"음원/{n}/가나다라마바사" for n in range(20000)]
    text = "\n".join(names).encode(encoding)
    options = ("--encoding", "CP949") if encoding == "cp949" else ()
    assert list(items(read(text, *options))) == list(items(read(gzip.compress(text), *options))) == names


def test_columns_can_be_chosen(read):
    table = '번호,Object,메모,v\n1,"a,""b""","two\r\nlines",7\n'
    assert items(read(table, "--column", "object", "--payload", "메모,version=v")) == {
        'a,"b"': {"메모": "two\nlines", "version": "7"}
    }
    assert items(read(table, "--column", "번호", "--payload", "")) == {"1": None}
    assert items(read("key,n\ncafé,1\n".encode("latin-1"), "--encoding", "latin1")) == {"café": {"n": "1"}}


def test_an_s3_inventory(read):
    inventory = gzip.compress(b'"b","logs/a+b%2B%EC%9D%8C.gz","v1","12"\n"b","logs/c.gz","","3"\n')
    assert "--column 2 --url-decode" in read(inventory).check(DATA).err
    assert "--url-decode" in read(inventory, "--column", "2").check(YES).err
    done = read(inventory, "--column", "2", "--url-decode", "--payload", "version=3")
    assert (items(done), "warning" in done.err) == ({"logs/a b+음.gz": {"version": "v1"}, "logs/c.gz": None}, False)
    assert items(read("a%00b\na%0Ab\n100%\n%FF\nok\n", "--url-decode"), DATA) == {"ok": None}


@pytest.mark.parametrize(
    ("content", "options", "cause"),
    [
        ("c/1.gz,120\nc/2.gz,33\n", (), "--column"),
        ("object,bytes\nc/1.gz,120\n", (), "--column"),
        ("name,s3_key\nKim,c/1.gz\n", (), "'s3_key' or in 'name'"),
        ("key,a,a\nx,1,2\n", (), "two columns are called 'a'"),
        ("object,bytes\nc/1.gz,120\n", ("--column", "1"), "looks like a header"),
        ("a,x\nb,y\n", ("--column", "3"), "only 2"),
        (TABLE, ("--column", "kee"), "no column has the title 'kee'"),
        (TABLE, ("--payload", "sise"), "'sise' is not one of the 3 columns"),
        (TABLE + "c/3.g", (), "line 4: the table has 3 columns, but this row has 1"),
        (TABLE + "c/3,4.gz,1,x\n", (), "this row has 4"),
        (TABLE + '"c/3.gz,1,x\n', (), "inside a quoted cell"),
        (TABLE + '"c/3".gz,1,x\n', (), "line 4: misplaced quote"),
        ("key,n\na,1\ncafé,1\n".encode("latin-1"), (), "line 3: not UTF-8"),
        (TABLE.encode("cp949"), (), "line 2: not UTF-8 text: name its encoding, for example --encoding CP949"),
        ("황철호.jpg\n김민수.jpg\n".encode("cp949"), (), "line 2: not UTF-8"),
        (TABLE.replace("key", "파일명").encode("cp949"), (), "--encoding CP949"),
        (TABLE.encode("cp949") + b"\xff\xff,1,x\n", ("--encoding", "CP949"), "not CP949"),
        (TABLE.encode("utf-16-le"), (), "--encoding UTF-16LE"),
        (gzip.compress(TABLE.encode(), mtime=0)[:-9], (), "truncated"),
        (gzip.compress(TABLE.encode(), mtime=0)[:-8] + bytes(8), (), "damaged"),
        (b"PK\3\4\x14\0", (), "save it as CSV"),
        ("a\0b\0", (), "--null"),
    ],
)
def test_unclear_input_is_refused_whole(read, content, options, cause):
    done = read(content, *options)
    assert items(done, DATA) == {}
    assert cause in done.err


@pytest.mark.parametrize("name", ["", " padded", "key", "Total", "합계", "#N/A", "1.23457E+11", "a\rb", "\u1100\u1161"])
def test_a_doubtful_row_is_reported(read, name):
    done = read(f"{TABLE}{name},1,x\n")
    assert items(done, DATA) == ITEMS
    assert "leasectl: line 4: " in done.err


def test_only_conflicting_duplicates_are_reported(read):
    lines = [f'{{"lease": "n{n}", "payload": {{"v": 7}}}}' for n in [*range(3000), 5]]
    done = read("\n".join([*lines, '{"lease": "n1", "payload": {"v": 8}}', '{"lease": "n2"}']))
    assert items(done, DATA) == {} and "nothing was requested" in done.err
    assert "line 3002: line 2 has the same name" in done.err and done.err.count("has the same name") == 2


def test_a_file_needs_no_writable_folder(read, tmp_path):
    assert items(read('{"lease": "a"}\n', TMPDIR=str(tmp_path / "missing"))) == {"a": None}


INVENTORY = '"b","a.pdf","marker"\n"b","%E1%84%80%E1%85%A1","v"\n"b","a.pdf","v2"\n"b","a.pdf","v1"\n'
COLUMNS = ("--column", "2", "--url-decode", "--payload", "version=3")


def test_a_key_gets_all_its_versions_or_none(read):
    refused = read(INVENTORY, *COLUMNS)
    assert items(refused, DATA) == {} and "--group" in refused.err
    assert items(read(INVENTORY, *COLUMNS, "--group")) == {
        "a.pdf": {"rows": [{"version": "marker"}, {"version": "v2"}, {"version": "v1"}]},
        "\u1100\u1161": {"rows": [{"version": "v"}]},
    }
    assert items(read(INVENTORY + '"b","a%.pdf","v0"\n', *COLUMNS, "--group"), DATA) == {}
    many = read(INVENTORY + "".join(f'"b","z","{n:032}"\n' for n in range(2000)), *COLUMNS, "--group")
    assert items(many, DATA) == {} and "line 5" in many.err and "65536" in many.err


def test_a_key_with_a_control_character_stays_encoded(read):
    inventory = '"b","a.pdf","v1"\n"b","Icon%0D","v1"\n'
    refused = read(inventory, *COLUMNS, "--group")
    assert items(refused, DATA) == {} and "line 2" in refused.err and "decode the names in the worker" in refused.err
    options = [word for word in COLUMNS if word != "--url-decode"]
    assert list(items(read(inventory, *options, "--group"))) == ["a.pdf", "Icon%0D"]


@pytest.mark.parametrize(
    ("names", "file", "is_doubtful"),
    [
        (["a.txt", "Kim, Minsu.pdf", "b,1", "c.txt", "name"], "input", False),
        (["1", "2"], "input", False),
        (["tenant|1", "tenant|2"], "input", False),
        (["Kim, Minsu.pdf", "Lee, Jia.pdf"], "input", True),
        (["c/1.gz,120"], "input", True),
        (["key", "a"], "input", True),
        (['12" a', "b"], "list.csv", True),
    ],
)
def test_a_list_stays_a_list(read, names, file, is_doubtful):
    done = read("\n".join(names), name=file)
    assert (list(items(done)), "warning" in done.err) == (names, is_doubtful)


def test_one_column_with_a_title_is_a_table_if_the_file_says_so(read):
    assert items(read('Key\na\n"b,c"\n', name="list.CSV")) == {"a": None, "b,c": None}


def test_literal_names(read):
    done = read(TABLE, "--format", "names", name="list.csv")
    assert (list(items(done)), "warning" in done.err) == (TABLE.splitlines(), False)
    done = read(" a,1\0#b\0two\nlines\0c\r\0", "-0")
    assert list(items(done, DATA)) == [" a,1", "#b"]
    assert items(read("a\rb\nc\n", "--format", "names"), DATA) == {"c": None}


@pytest.mark.parametrize(
    "options", [("--encoding", "nope"), ("--format", "names", "--column", "1"), ("-0", "--format", "csv")]
)
def test_options_that_cannot_work(read, options):
    read(TABLE, *options).check(USAGE)


def test_messages_are_bounded_and_every_invalid_line_is_counted(read):
    done = read("a\n" + " padded\n" * 5000 + "b\n")
    assert list(items(done, DATA)) == ["a", "b"]
    assert done.err.count("\n") == 102 and "2 to request, 5000 invalid" in done.err
    assert read("".join(f"~bundle/{n}\n" for n in range(500))).err.count("\n") == 101


def test_endless_empty_records_are_refused(read):
    assert list(items(read("\0" * 10_000 + "a\0" + "\0" * 10_000 + "b\0", "--null"))) == ["a", "b"]
    assert "10000 empty records" in read("\0" * 10_001, "--null").check(DATA).err
