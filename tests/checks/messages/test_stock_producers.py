"""What serializers send at their default settings is read as it was meant, or refused with its real cause."""

import base64
import json

import pytest

from examples import GRANT, SUBJECT, event, item, many

pytestmark = pytest.mark.default

FRAME = b"\0\0\0\0\x07"


def structured(command, data, **attributes):
    return SUBJECT, json.dumps({**event(command, data), **attributes}), []


def binary(command, value, prefix="ce_"):
    return SUBJECT, value, [(prefix + name, text) for name, text in event(command, None).items() if text]


def encoded(data):
    return base64.b64encode(json.dumps(data).encode()).decode()


def fail(reason):
    return binary("fail", json.dumps(GRANT)[:-1].encode() + b', "reason": ' + reason + b"}")


START = {"holder": "run-a"}
_, EVENT, _ = structured("start", START)
_, DATA, HEADERS = binary("start", json.dumps(START))


@pytest.mark.parametrize(
    "record",
    [
        (None, EVENT, []),
        ("", DATA, HEADERS),
        (json.dumps(SUBJECT), EVENT, []),
        (FRAME + json.dumps(SUBJECT).encode(), FRAME + EVENT.encode(), []),
        (SUBJECT, FRAME + DATA.encode(), HEADERS),
        (SUBJECT, DATA, HEADERS * 2),
        (SUBJECT, DATA, [*HEADERS, ("ce_time", '"2026-07-01T09:00+09:00"'), ("ce_time", "later")]),
        (SUBJECT, DATA, [*HEADERS, ("ce_traceparent", "one"), ("ce_traceparent", "another")]),
        structured("start", START, time=[2026, 7, 1], data_base64=None),
        structured("start", None, data_base64=encoded(START)),
    ],
)
def test_every_envelope_gives_the_same_command_and_digest(record, probe):
    plain, other = probe.decode([(SUBJECT, EVENT, []), record])
    assert other == plain
    assert plain["verdict"] == "accepted"


def test_a_request_needs_no_data_and_a_release_does(probe):
    values = ["{}", None, "", "null"]
    first, *others = probe.decode([binary("request", value) for value in values] + [structured("request", None)])
    assert first["verdict"] == "accepted"
    assert others == [first] * 4
    assert {said["reason"] for said in probe.decode([binary("release", value) for value in values])} == {"missing"}


def test_null_is_unset_in_any_field(probe):
    nulls = dict.fromkeys(["result", "items", "ttl_ms", "comment"])
    plain, other = probe.decode([structured("finish", GRANT), structured("finish", {**GRANT, **nulls})])
    assert {**other, "digest": plain["digest"]} == plain


@pytest.mark.parametrize(
    ("written", "number"),
    [
        ("4.294967297E9", 4294967297),
        ("9007199254740991.000", 2**53 - 1),
        ('"9007199254740991"', 2**53 - 1),
        ('"45000.0"', 45000),
        ("4500e-2", 45),
        ("0.00045e+5", 45),
        ("45.0000000000000000000001", None),
        ("45e-1", None),
        ("1e9999", None),
        ('"45,000"', None),
        ('""', None),
    ],
)
def test_a_whole_number_is_read_exactly(written, number, probe):
    (said,) = probe.decode([binary("renew", json.dumps(GRANT).replace(str(GRANT["fence"]), written))])
    if number:
        assert said["fence"] == number
    else:
        assert said["detail"] == "must be a whole number (an integer) from 1 to 9007199254740991"


def test_an_operator_decision_is_stored_in_canonical_form(probe):
    decision = {"actor": "김 대리", "reason": "확인함", "verdict": "done", "fence": 41}
    (said,) = probe.decode([structured("resolve", {**decision, "fence": "41", "ttl_ms": None})])
    assert json.loads(said["payload"]) == decision


@pytest.mark.parametrize(
    ("reason", "stored"),
    [
        (rb'"ERROR: deadlock\nDETAIL:\tkey 7"', "ERROR: deadlock DETAIL: key 7"),
        (b'"raw\nbreak"', "raw break"),
        (b'""', "no reason given"),
        (b"null", "no reason given"),
        (b'{"code": 503}', '{"code": 503}'),
        (rb'"\ud83d\ude00 cut \ud83d"', "😀 cut ?"),
        (rb'"a\u0000b\u001b[2J"', "a?b?[2J"),
        (b'"cut \xec\xa0"', "cut ??"),
        pytest.param(json.dumps("정" * 501).encode(), "정" * 500, id="long"),
        pytest.param(json.dumps("정" * 100000).encode(), "정" * 500, id="larger than a command"),
    ],
)
def test_a_fail_is_accepted_with_any_reason(reason, stored, probe):
    assert probe.decode([fail(reason)])[0]["why"] == stored


def test_reasons_are_repaired_in_every_item_but_never_in_a_payload(probe):
    failed, requested = probe.decode(
        [
            structured("fail", None, data_base64=encoded(many(item("a", reason="\ud83d"), item("b")))),
            structured("request", {"payload": {"reason": "\ud83d"}}),
        ]
    )
    assert [one["why"] for one in failed["items"]] == ["?", "no reason given"]
    assert requested["verdict"] == "dead_letter"


REFUSED = [
    ("schemas.enable", (SUBJECT, json.dumps({"schema": {"type": "string"}, "payload": EVENT}), [])),
    ("schemas.enable", binary("request", json.dumps({"schema": None, "payload": {"delay_ms": 60000}}))),
    ("encoded twice", (SUBJECT, json.dumps(EVENT), [])),
    ("encoded twice", structured("start", DATA)),
    ("not a hyphen", binary("start", DATA, "ce-")),
    ("not a hyphen", binary("request", None, "ce-")),
    ("surrogate", structured("request", {"payload": {"text": "\ud83d"}})),
    ("Avro", (SUBJECT, FRAME + b"\x0arun-a", [])),
    ("different values", (SUBJECT, DATA, [*HEADERS, ("ce_subject", "other")])),
    ("Base64", structured("start", None, data_base64="e30")),
    ("ttl_ms", structured("start", {**START, "ttlMs": 1})),
    ("1200 bytes", structured("start", START, subject="정" * 401)),
    ("1200 bytes", structured("start", {"holder": "정" * 401})),
    ("65536 bytes", structured("request", {"payload": {"text": "x" * 65536}})),
    ("262144", structured("request", {"payload": {"text": "x" * 262144}})),
    ("1 to 10000", structured("start", {**START, "resources": []})),
]


@pytest.mark.parametrize(("cause", "record"), REFUSED, ids=[cause for cause, _ in REFUSED])
def test_a_refusal_names_its_cause_and_limit(cause, record, probe):
    (said,) = probe.decode([record])
    assert said["verdict"] != "accepted"
    assert cause in f"{said['field']}: {said['detail']}"
