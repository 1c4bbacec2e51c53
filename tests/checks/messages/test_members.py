"""The schema and the decoder agree on the type of every member. Random changes reach a new member too rarely."""

import json

import pytest

import canonical
import examples

pytestmark = pytest.mark.default

HEADERS = [("content-type", "application/cloudevents+json")]
VALUES = [None, True, 1, -0.5, "", [], {}]


def members_of(schema):
    """Returns the names of the members of all forms of a command."""
    forms = [schema, *schema.get("oneOf", ()), *schema.get("anyOf", ())]
    return sorted({name for form in forms for name in form.get("properties", ())})


@pytest.mark.parametrize("command", examples.GOOD)
def test_each_member__takes_the_same_types_in_schema_and_decoder(command, schemas, probe):
    schema_name = f"command.{command}.json"
    members = members_of(schemas.documents[schema_name])
    assert members
    cases = [examples.GOOD[command][0] | {member: value} for member in members for value in VALUES]
    messages = [(examples.SUBJECT, json.dumps(examples.event(command, data)), HEADERS) for data in cases]
    for data, said in zip(cases, probe.decode(messages), strict=True):
        error = schemas.error(schema_name, canonical.data(command, data))
        assert (error is None) == (said["verdict"] == "accepted"), (data, error, said["reason"])
