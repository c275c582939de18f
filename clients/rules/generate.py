#!/usr/bin/env python3
"""Writes the constants of rules.ini into the four packages. With --check, it lists the outdated files instead."""

import json
import re
import sys
import textwrap
from configparser import ConfigParser, SectionProxy
from pathlib import Path
from typing import Callable, NamedTuple

CLIENTS = Path(__file__).resolve().parent.parent
NOTICE = "Code generated from clients/rules/rules.ini. DO NOT EDIT."


def literal(rule: SectionProxy, separator: str) -> str:
    pieces = textwrap.wrap(rule["text"], 100, drop_whitespace=False, break_on_hyphens=False)
    return separator.join(map(json.dumps, pieces))


def numbers(rule: SectionProxy) -> str:
    return ", ".join(rule["numbers"].split())


def pattern(rule: SectionProxy, separator: str, flags: str = "") -> str:
    text = flags + rule["pattern"].replace("\n", "")
    return separator.join(json.dumps(text[at:at + 80]) for at in range(0, len(text), 80))


def rows(rule: SectionProxy, form: str) -> list[str]:
    """The form takes a row's name and its list."""
    pairs = (line.split(":") for line in rule["table"].strip().splitlines())
    return [form % (json.dumps(name), ", ".join(map(json.dumps, words.split()))) for name, words in pairs]


def python(name: str, rule: SectionProxy) -> str:
    if "text" in rule:
        value = "(\n    " + literal(rule, "\n    ") + ")"
    elif "table" in rule:
        value = "{\n" + "".join(rows(rule, "    %s: [%s],\n")) + "}"
    else:
        value = f"re.compile(\n    {pattern(rule, '\n    ')}, re.I)" if "pattern" in rule else f"[{numbers(rule)}]"
    return f"# {rule['about']}\n{name} = {value}\n"


def javascript(name: str, rule: SectionProxy) -> str:
    if "text" in rule:
        text = literal(rule, " +\n  ")
        value = f" template(\n  {text},\n)" if "%s" in text else f"\n  {text}"
    elif "table" in rule:
        value = " {\n" + "".join(rows(rule, "  %s: [%s],\n")) + "}"
    else:
        value = f' new RegExp(\n  {pattern(rule, " +\n  ")}, "i")' if "pattern" in rule else f" [{numbers(rule)}]"
    return f"// {rule['about']}\nexport const {name} ={value};\n"


def go(name: str, rule: SectionProxy) -> str:
    if "text" in rule:
        return f"// {rule['about']}\nconst {name} = " + literal(rule, " +\n\t") + "\n"
    if "pattern" in rule:
        return f"// {rule['about']}\nvar {name} = regexp.MustCompile({pattern(rule, ' +\n\t', '(?i)')})\n"
    if "table" in rule:
        width = max(len(line.partition(":")[0]) for line in rule["table"].splitlines()) + 4
        body = "".join(f"\t{key + ':':{width}}{rest}" for key, rest in (
            row.split(":") for row in rows(rule, "%s:{%s},\n")))
        return f"// {rule['about']}\nvar {name} = map[string][]string{{\n{body}}}\n"
    return f"// {rule['about']}\nvar {name} = []int{{{numbers(rule)}}}\n"


def java(name: str, rule: SectionProxy) -> str:
    if "text" in rule:
        field = f"String {name} =\n            " + literal(rule, "\n            + ")
    elif "pattern" in rule:
        field = f"Pattern {name} = Pattern.compile(\n            {pattern(rule, '\n            + ', '(?i)')})"
    elif "table" in rule:
        entries = ",".join(rows(rule, "\n            %s, Set.of(%s)"))
        field = f"java.util.Map<String, Set<String>> {name} = java.util.Map.of({entries})"
    else:
        field = f"Set<Integer> {name} = Set.of({numbers(rule)})"
    return f"    /** {rule['about']} */\n    static final {field};\n"


class Package(NamedTuple):
    sources: str
    file: str
    declare: Callable[[str, SectionProxy], str]
    head: str
    tail: str = ""
    spell: Callable[[str], str] = str


PACKAGES = [
    Package("python/assent", "rules.py", python, f'"""{NOTICE}"""\n\nimport re\n'),
    Package("javascript/src", "rules.js", javascript,
            f"// {NOTICE}\n\n/** @param {{string}} text @returns {{(...values: string[]) => string}} */\n"
            'const template = (text) => (...values) => text.replace(/%s/g, () => values.shift() ?? "");\n'),
    Package("go", "internal/rules/rules.go", go, f'// {NOTICE}\n\npackage rules\n\nimport "regexp"\n',
            spell=lambda name: name.title().replace("_", "").replace("Xa", "XA")),
    Package("java/jta/src/main/java/assent/jta", "Rules.java", java,
            "package assent.jta;\n\nimport java.util.Set;\nimport java.util.regex.Pattern;\n\n"
            f"/** {NOTICE} */\nfinal class Rules {{", "\n    private Rules() {\n    }\n}\n"),
]


def main(checks: bool) -> int:
    rules, status = ConfigParser(interpolation=None), 0
    rules.read(CLIENTS / "rules/rules.ini")
    for package in PACKAGES:
        target = CLIENTS / package.sources / package.file
        used = {name for source in (CLIENTS / package.sources).rglob("*" + target.suffix)
                for name in re.findall(r"\b[Rr]ules\.(\w+)", source.read_text("utf-8"))}
        text = "\n".join([package.head, *(package.declare(package.spell(name), rules[name])
                                          for name in rules.sections() if package.spell(name) in used)]) + package.tail
        if not checks:
            target.write_text(text)
        elif target.read_text() != text:
            print(f"{target.relative_to(CLIENTS.parent)}: it differs from rules.ini; run clients/rules/generate.py")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main("--check" in sys.argv))
