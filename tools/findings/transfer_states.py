"""Writes the clients' and the coordinator's forms of findings/transfers.toml."""

import json
import pathlib
import tomllib

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "findings"
PAGE = "docs/reference/transfer-record.md"
NOTICE = "Written by tools/findings/generate.py from findings/transfers.toml. Do not edit."
TABLE = tomllib.loads((FOLDER / "transfers.toml").read_text(encoding="utf-8"))
STATES, VERDICTS = TABLE["states"], TABLE["verdicts"]
SHOWN = {name: state for name, state in STATES.items() if "heading" in state}


def write_python() -> str:
    def members(names: dict[str, object]) -> str:
        return "".join(f'    {name.upper()} = "{name}"\n' for name in names)

    def group(bank: str) -> str:
        names = (name for name, state in STATES.items() if state["bank"] == bank and "is_stored" in state)
        return f"({', '.join(f'State.{name.upper()}' for name in names)})"

    return (
        f'"""{NOTICE}"""\n\nimport enum\n\n\nclass State(enum.Enum):\n{members(STATES)}\n\n'
        f"class Verdict(enum.Enum):\n{members(VERDICTS)}\n\n"
        f"PAID = {group('yes')}\nPERHAPS_PAID = {group('maybe')}\n"
    )


def write_java() -> str:
    states = ",\n".join(f"    {name.upper()}(Bank.{state['bank'].upper()})" for name, state in STATES.items())
    return f"""package leasehold.internal.money;

import java.util.Locale;

/** {NOTICE} */
public enum TransferState {{
{states};

    /** Whether the bank has the money. */
    public enum Bank {{ NO, MAYBE, YES }}

    public enum Verdict {{ {", ".join(map(str.upper, VERDICTS))} }}

    public final Bank bank;

    TransferState(Bank bank) {{
        this.bank = bank;
    }}

    /** As tables and messages have it. */
    public String text() {{
        return name().toLowerCase(Locale.ROOT);
    }}
}}
"""


def write_c() -> str:
    def texts(*values: str | None) -> str:
        return ", ".join("NULL" if value is None else json.dumps(value) for value in values)

    text = f"/* {NOTICE} */\nconst struct transfer_state transfer_states[] = {{\n"
    for name, state in STATES.items():
        text += (
            f"    {{{texts(name, state.get('heading'))}, BANK_{state['bank'].upper()}, {texts(state['meaning'])}}},\n"
        )
    text += "    {0},\n};\n\nconst struct transfer_verdict transfer_verdicts[] = {\n"
    for name, verdict in VERDICTS.items():
        text += f"    {{{texts(name, name.replace('_', '-'), ','.join(verdict['from']), verdict['to'])}}},\n"
    return text + "    {0},\n};\n"


def write_sql() -> str:
    rows = ",\n".join(
        f"  ('{name}', {place}, {str(state.get('item') == 'listed').lower()}, "
        f"{str(state.get('item') == 'dismissed').lower()})"
        for place, (name, state) in enumerate(SHOWN.items(), 1)
    )
    stored = ",\n".join(f"  ('{name}', '{state['bank']}')" for name, state in STATES.items() if "is_stored" in state)
    return f"""-- {NOTICE}
SET LOCAL ROLE lease_owner;

CREATE OR REPLACE VIEW lease.transfer_states (state, place, is_listed, is_dismissed) AS VALUES
{rows};
COMMENT ON VIEW lease.transfer_states IS
  'The states in which transfers are shown, and how a Sender ends an item with each. Internal.';
GRANT SELECT ON lease.transfer_states TO lease_coordinator, lease_reader;

CREATE OR REPLACE VIEW lease.record_states (state, bank) AS VALUES
{stored};
COMMENT ON VIEW lease.record_states IS 'The states of a transfer''s record, and whether the bank has paid. Internal.';
GRANT SELECT ON lease.record_states TO lease_coordinator, lease_reader;

RESET ROLE;
"""


def write_page() -> str:
    """The page is edited in place down to the notice. The rest is generated."""

    def codes(names: list[str]) -> str:
        return ", ".join(f"`{name}`" for name in names)

    states = "".join(
        f"| `{name}` | {one['meaning']} | {'yes' if 'is_stored' in one else 'no'} | "
        f"`{name if name in SHOWN else one.get('shown_as', 'waiting')}` |\n"
        for name, one in STATES.items()
    )
    verdicts = "".join(
        f"| `--{name.replace('_', '-')}` | {one['meaning']} | {codes(one['from'])} | `{one['to']}` |\n"
        for name, one in VERDICTS.items()
    )
    record = (FOLDER.parent / PAGE).read_text(encoding="utf-8").partition(f"<!-- {NOTICE} -->")[0]
    head = (FOLDER / "transfers.md").read_text(encoding="utf-8")
    section = "#" + head.replace(f"../{PAGE}", "").replace("../docs/", "../")
    return f"""{record}<!-- {NOTICE} -->

{section}
| State | Meaning | In the record | Shown as |
|---|---|---|---|
{states}
## Verdicts

An operator gives a verdict with `leasectl transfer resolve`. The command refuses a record that is in another state.

| Option | Meaning | The record is | It becomes |
|---|---|---|---|
{verdicts}"""


OUTPUTS = {
    "clients/python/src/leasehold/_money/states.py": write_python,
    "clients/java/client/src/main/java/leasehold/internal/money/TransferState.java": write_java,
    "coordinator/report/transfer_states.inc": write_c,
    "sql/views/R__catalogue_transfers.sql": write_sql,
    PAGE: write_page,
}
