"""Writes the manual pages, from the programs' own help and from the table of settings.

man_pages.py BIN CONFIG_DEF VERSION OUT
"""

import gzip
import json
import pathlib
import re
import subprocess
import sys

STRING = r'"(?:[^"\\]|\\.)*"'
SETTING = re.compile(rf"X\(\w+, ({STRING}), (\w+), ({STRING}), [^,]+, [^,]+, WEIR_SCOPE_(\w+), ({STRING})\)")
FILES = ".SH FILES\n.TP\n/etc/weir/weir.yaml\nThe settings.\n.TP\n/usr/share/doc/weir/docs\nThe manual.\n"


def escaped(text):
    for plain, roff in (("\\", r"\e"), ("-", r"\-"), ("'", r"\(aq"), ("`", r"\(ga"), ("~", r"\(ti"), ("^", r"\(ha")):
        text = text.replace(plain, roff)
    return re.sub(r"^\.", r"\\&.", text, flags=re.MULTILINE)


def help_of(*command):
    return subprocess.run([*command, "--help"], capture_output=True, text=True, check=True).stdout


def sections_of(text):
    """A help text is its usage, then paragraphs. One that begins with a line like `Options:` is a section."""
    usage, *paragraphs = text.strip().split("\n\n")
    roff = f".SH SYNOPSIS\n.nf\n{escaped(re.sub(r'(?m)^(usage: | {7})', '', usage))}\n.fi\n"
    in_section = False
    for paragraph in paragraphs:
        title = re.match(r"([A-Z][a-z]+):\n", paragraph)
        if title:
            roff += f".SH {title[1].upper()}\n"
            paragraph = paragraph[title.end():]
        else:
            roff += ".PP\n" if in_section else ".SH DESCRIPTION\n"
        in_section = True
        is_table = re.search(r"^ ", paragraph, re.MULTILINE)
        roff += f".nf\n{escaped(paragraph)}\n.fi\n" if is_table else f"{escaped(paragraph)}\n"
    return roff


def settings_of(table):
    roff = (".SH DESCRIPTION\nEach line of the file is\n.IR key \": \" value .\nA daemon reads it when it starts.\n"
            ".B weir config check\nchecks it, and\n.B weir config show\nlists the values in effect.\n.SH SETTINGS\n")
    for row in (line for line in table.splitlines() if line.startswith("X(")):
        found = SETTING.fullmatch(row)
        if not found:
            sys.exit(f"man_pages.py: this row of config.def is not understood: {row}")
        name, kind, default, scope, text = (json.loads(field) if field[0] == '"' else field for field in found.groups())
        if scope != "JOB":
            facts = [kind.lower(), *([f"default {default}"] if default else []), *(["a job may set its own"] if scope == "BOTH" else [])]
            roff += f".TP\n\\fB{escaped(name)}\\fR ({escaped('; '.join(facts))})\n{escaped(text)}\n"
    return roff


def main(programs, table, version, out):
    def write(name, section, summary, body, others):
        path = pathlib.Path(out, f"man{section}", f"{name}.{section}.gz")
        path.parent.mkdir(parents=True, exist_ok=True)
        roff = (f'.TH {escaped(name.upper())} {section} "" "Weir {version}" "Weir"\n.nh\n.ad l\n.SH NAME\n{escaped(name)} \\- {escaped(summary)}\n'
                f"{body}.SH SEE ALSO\n{escaped(', '.join(others))}\n")
        path.write_bytes(gzip.compress(roff.encode(), mtime=0))

    client = help_of(f"{programs}/weir")
    commands = dict(re.findall(r"^  (\S+) +(.+)$", client.split("Commands:\n")[1].split("\n\n")[0], re.MULTILINE))
    daemons = ["weir-jobmanager(8)", "weir-taskmanager(8)"]
    write("weir", 1, "run and watch the jobs of a Weir cluster", sections_of(client) + FILES,
          [*(f"weir-{command}(1)" for command in commands), "weir.yaml(5)", *daemons])
    for command, summary in commands.items():
        write(f"weir-{command}", 1, summary, sections_of(help_of(f"{programs}/weir", command)), ["weir(1)"])
    for name, summary in (("weir-jobmanager", "schedule the jobs of a Weir cluster"), ("weir-taskmanager", "run the tasks of a Weir cluster")):
        write(name, 8, summary, sections_of(help_of(f"{programs}/{name}")) + FILES, ["weir(1)", "weir.yaml(5)"])
    write("weir.yaml", 5, "the settings of Weir's daemons", settings_of(pathlib.Path(table).read_text()) + FILES, ["weir-config(1)", *daemons])


if __name__ == "__main__":
    main(*sys.argv[1:])
