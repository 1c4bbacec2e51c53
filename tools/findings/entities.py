"""Writes the Java client's table of HTML entities, so that it decodes a text as Python's `html.unescape` does."""

import html.entities
import textwrap

_CLASS = """package leasehold.internal.text;

import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The named character references of the WHATWG's HTML standard. Written by tools/findings/generate.py. Do not edit.
 */
public interface Entities {{
    Map<String, String> MEANINGS = Stream.of(\"""
{table}
        \""".strip().split("[^!-~]+")).map(entry -> entry.split(":")).collect(Collectors.toUnmodifiableMap(
            parts -> parts[0], parts -> Stream.of(parts).skip(1)
                    .map(code -> Character.toString(Integer.parseInt(code, 16))).collect(Collectors.joining())));
}}
"""


def java() -> str:
    entries = (":".join([name, *(f"{ord(one):x}" for one in text)]) for name, text in html.entities.html5.items())
    return _CLASS.format(
        table=textwrap.fill(" ".join(sorted(entries)), 120, initial_indent=" " * 8, subsequent_indent=" " * 8)
    )


OUTPUTS = {"clients/java/client/src/main/java/leasehold/internal/text/Entities.java": java}
