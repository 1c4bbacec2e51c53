"""What a statement may do, judged by its text. The rules are those of tests/clients/rules/statements.txt."""

import enum
import functools
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from . import sql

CACHED_CHARACTERS = 4096  # longer texts are bulk writes, which rarely repeat

KNOWN = frozenset(
    """all and any array as between by case cast distinct else except exists filter from group having in index
    intersect is join key lateral like limit materialized not offset on or over partition row select set some then
    union using values varying when where with within char character datetime decimal numeric time timestamp varchar
    array_agg avg bool_and bool_or count dense_rank group_concat json_agg jsonb_agg lag lead max min rank
    row_number string_agg sum abs ceil coalesce concat concat_ws convert floor greatest if ifnull least left length
    lower mod nullif replace right round substr substring trim unnest upper
    convert_tz current_timestamp date date_format date_trunc day extract month now to_char year
    connection_id current_database current_schema current_setting database found_rows get_lock last_insert_id
    nextval pg_advisory_lock pg_advisory_unlock pg_backend_pid pg_sleep pg_try_advisory_lock release_lock
    pg_advisory_unlock_all row_count set_config sleep uuid version""".split()
)


class Kind(enum.IntEnum):
    """A text with several statements has the highest of their kinds."""

    READ = enum.auto()
    FUNCTION = enum.auto()
    WRITE = enum.auto()
    CALL = enum.auto()
    OTHER = enum.auto()
    COMMIT = enum.auto()


class Statement(NamedTuple):
    kind: Kind
    is_query: bool = True
    """Unlike SET TRANSACTION or LOCK, it may follow a query of this package in its transaction."""
    runs_alone: bool = False
    """It begins a transaction, or PostgreSQL refuses it inside one."""
    moves: bool = False
    """It may change which tables a name means."""
    text: str = ""


_WORD = r"""(?P<word>[\w\x80-\U0010ffff][\w$\x80-\U0010ffff]*)|(?P<sign>\S)"""
_STANDARD_TOKEN = re.compile(
    r"""(?P<skip>--[^\n\r]*|%\(\w+\)s)|(?P<nested>/\*)|(?P<name>"(?:[^"]|"")*")"""
    r"""|(?P<text>[eE]'(?:[^'\\]|\\.|'')*'|'[^']*'|(?P<tag>\$(?:[^\W\d]\w*)?\$).*?(?P=tag))|""" + _WORD,
    re.DOTALL,
)
_MYSQL_TOKEN = re.compile(
    r"""(?P<skip>(?:#|--(?!\S))[^\n]*|%\(\w+\)s|/\*M?!\d*|/\*.*?\*/|\*/)|(?P<name>`[^`]*`|"(?:[^"\\]|\\.)*")"""
    r"""|(?P<text>'(?:[^'\\]|\\.)*')|""" + _WORD,
    re.DOTALL,
)
_COMMENT_MARK = re.compile(r"/\*|\*/")
_PLACEHOLDERS = re.compile(r"%s(?:, %s)+")
_PLAIN_WRITE = re.compile(r"\s*(insert|update|delete)\s[^;]*", re.IGNORECASE)
UNSEEN = "leasehold_unseen"  # stands for tables that a text does not show
_TABLE = r"(?:(?:low_priority|high_priority|quick|ignore|into)\s+)*{}([^\s(,;]+)"
# Its odd groups are tables. Its even ones show that the table is the only one.
_WRITE = re.compile(
    r"(?:\s|/\*(?:(?!\*/).)*\*/|--[^\n]*\n)*(?:"
    + (r"(?:insert|replace)\s+" + _TABLE.format("") + "()")
    + (r"|update\s+" + _TABLE.format("") + r"(\s+(?:(?:as\s+)?\w+\s+)?set\b)?")
    + (r"|delete\s+" + _TABLE.format(r"(?:\w+\s+)?from\s+"))
    + r"((?:\s+(?:as\s+)?\w+)?(?:\s*$|\s+(?:where|order|limit)\b))?)",
    re.IGNORECASE | re.DOTALL,
)
_UPDATE = re.compile(
    r"(?:\s|/\*(?:(?!\*/).)*\*/|--[^\n]*\n)*(?:update|merge|insert(?=.*\b(?:key|do)\s+update\b))"
    r"\s+(?:(?:low_priority|ignore|only|into)\s+)*([^\s(,]+)",
    re.IGNORECASE | re.DOTALL,
)

# These patterns see tokens in lower case, each followed by a space, with 0 for a text and _ for a quoted name.
_FIRST_WORDS = {
    Kind.COMMIT: re.compile(r"(commit|end|prepare transaction) "),
    Kind.OTHER: re.compile(r"set (statement|password|.*\bautocommit) |reset (master|replica|slave) |.*['\"`]"),
    Kind.CALL: re.compile(r"(call|do|\{) "),
    Kind.WRITE: re.compile(r"(insert|update|delete|merge|replace|copy|load) "),
    Kind.READ: re.compile(r"$|(show|savepoint|release|rollback|reset|use|unlock|pragma|drop temporary table) "),
}
_QUERY = re.compile(r"(\( )*(select|with|values|table|set)\b|(explain|describe|desc) (?!.*\b(create|execute) )")
_WRITES = re.compile(r"(?<!\. )(?<!\S)(insert|delete|merge|into|(?<!for )(?<!key )update) ")
_CALLED = re.compile(
    r"(?<!\S)(?<!\bas )(?<!^)(\. )?([^\s(),=<>+*/|&~!%^?:@#\[-]+) \((?! [^()]*\) as (?:not |materialized )*\()"
)
_NO_QUERY = re.compile(r"$|(set|reset|show|savepoint|release|rollback|lock|begin|start|use) ")
_ALONE = re.compile(
    r"(begin|start|vacuum|cluster|reindex|discard|\w+ (database|tablespace|system|subscription)"
    r"|(create|alter|drop) .*concurrently) "
)
_MOVES = re.compile(r"(set|reset) (\w+ )?(search_path|schema|role|all) |(use|discard) |.*\bset_config ")
_MAY_COMMIT = r"""SELECT %s::text ~* 'commit|rollback' OR EXISTS (
    SELECT FROM pg_proc JOIN pg_language l ON l.oid = prolang
     WHERE prokind = 'p' AND strpos(lower(%s::text), lower(proname)) > 0
       AND (lanname NOT IN ('sql', 'plpgsql') OR prosrc ~* '\m(commit|rollback|call)\M'))"""


def _tokens(text: str, dialect: str | None) -> Iterator[re.Match[str]]:
    pattern, at = _MYSQL_TOKEN if dialect == sql.MYSQL else _STANDARD_TOKEN, 0
    while token := pattern.search(text, at):
        at, depth = token.end(), int(token.lastgroup == "nested")
        while depth and (mark := _COMMENT_MARK.search(text, at)):
            at, depth = mark.end(), depth + (1 if mark[0] == "/*" else -1)
        if token.lastgroup not in ("skip", "nested"):
            yield token


def _kind(code: str, dialect: str | None) -> Kind:
    if dialect == sql.MYSQL and code.startswith(("do ", "end ")):
        return Kind.OTHER
    for kind, pattern in _FIRST_WORDS.items():
        if pattern.match(code):
            return kind
    if not _QUERY.match(code):
        return Kind.OTHER
    if _WRITES.search(code):
        return Kind.WRITE
    return Kind.FUNCTION if any(dot or name not in KNOWN for dot, name in _CALLED.findall(code)) else Kind.READ


def classify(text: str, dialect: str | None) -> Statement:
    if _PLAIN_WRITE.fullmatch(text):
        return Statement(Kind.WRITE, text=text)
    masks: dict[str | None, str] = {"text": "0", "name": "_"}
    whole = "".join(f"{masks.get(token.lastgroup, token[0].lower())} " for token in _tokens(text, dialect))
    codes = re.sub(r"\bbegin atomic .*\bend ", "", whole).split("; ")  # a function's body does not run now
    kind = max(_kind(code, dialect) for code in codes)
    runs_alone, moves = (any(map(pattern.match, codes)) for pattern in (_ALONE, _MOVES))
    return Statement(kind, not _NO_QUERY.match(codes[0]), runs_alone, moves, text)


_cached = functools.lru_cache(maxsize=1024)(classify)


def of(statement: Any, driver: Any) -> Statement:
    """For anything that a driver executes: text, bytes or an object of psycopg.sql."""
    if hasattr(statement, "as_string"):
        statement = statement.as_string(getattr(driver, "driver_connection", driver))
    elif isinstance(statement, bytes | bytearray):
        statement = statement.decode(errors="replace")
    if not isinstance(statement, str):
        return Statement(Kind.OTHER)
    statement = _PLACEHOLDERS.sub("%s", statement)  # an ORM's IN list then costs no tokens
    return (_cached if len(statement) <= CACHED_CHARACTERS else classify)(statement, sql.dialect(driver))


def tables_updated_by(statement: Statement) -> list[str]:
    """That of an UPDATE, MERGE or upsert."""
    return [update[1]] if (update := _UPDATE.match(statement.text)) else []


def targets_of(text: str) -> list[str]:
    """The tables that MySQL's statement writes, unless it is a plain read. See tests/clients/rules/targets.txt."""
    found = _WRITE.match(text)
    for table, alone in zip(found.groups()[::2], found.groups()[1::2], strict=True) if found else ():
        if table:
            return [table] if alone is not None and ";" not in text else [table, UNSEEN]
    return [UNSEEN]


def may_commit(statement: Statement, driver: Any) -> bool:
    """For PostgreSQL. A procedure can commit only if its source says so, or calls another."""
    if statement.kind is Kind.CALL:
        return bool(sql.select(driver, _MAY_COMMIT, statement.text, statement.text)[0])
    return statement.kind is Kind.COMMIT


def as_subquery(text: str) -> str:
    """For PostgreSQL: without the semicolons at its end, and the comments after them."""
    tokens = list(_tokens(text, sql.POSTGRESQL))
    while tokens and tokens[-1][0] == ";":
        text = text[: tokens.pop().start()]
    return text


def names(text: str, dialect: str | None) -> set[tuple[str | None, str]]:
    """The names that may be tables, each with the name that qualifies it."""
    fold = str if dialect == sql.MYSQL else str.lower
    tokens = (token for token in _tokens(text, dialect) if token.lastgroup != "text")
    parts = [token[0][1:-1] if token.lastgroup == "name" else fold(token[0]) for token in tokens]
    around = zip(["", "", *parts], ["", *parts], parts, [*parts[1:], ""], strict=False)
    return {
        (schema if dot == "." else None, name)
        for schema, dot, name, after in around
        if after != "." and not name.isdigit()
    }
