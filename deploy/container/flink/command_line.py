"""Reads command lines as Flink's tools do, and turns them into calls of `weir`."""

import dataclasses
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from typing import NoReturn


class Refused(Exception):
    """The command cannot be carried out. The text says why, and what to do."""


@dataclasses.dataclass(frozen=True)
class Flag:
    """A flag of Flink's tool. Its first spelling names it. With a refusal, Weir does not support it."""

    spellings: str
    takes_value: bool = True
    refusal: str = ""

    @property
    def name(self) -> str:
        return self.spellings.split()[0]


@dataclasses.dataclass
class Line:
    values: dict[str, list[str]] = dataclasses.field(default_factory=dict)
    operands: list[str] = dataclasses.field(default_factory=list)

    def last(self, name: str) -> str | None:
        return self.values[name][-1] if name in self.values else None

    def defined(self) -> dict[str, str]:
        """The settings of -D."""
        for pair in self.values.get("-D", []):
            if "=" not in pair:
                raise Refused(f"-D {pair}: expected KEY=VALUE")
        return {key: value for key, _, value in (pair.partition("=") for pair in self.values.get("-D", []))}


def split_value(word: str) -> tuple[str, str | None]:
    if word.startswith("-D") and len(word) > 2:
        return "-D", word[2:]
    spelling, equals, value = word.partition("=")
    return spelling, value if equals else None


def parse(words: Sequence[str], flags: Sequence[Flag], program_flags: Sequence[str] | None = None, ends_at_unknown: bool = False) -> Line:
    """With `program_flags`, the line starts a program: the first operand ends the flags. So does an
    unknown flag once one of `program_flags` has named the program, since it is the program's own, or
    always with `ends_at_unknown`."""
    known = {spelling: flag for flag in flags for spelling in flag.spellings.split()}
    line = Line()
    rest = list(words)
    while rest:
        word = rest.pop(0)
        spelling, value = split_value(word)
        flag = known.get(spelling)
        if word == "--":
            line.operands += rest
            break
        if flag is None and program_flags is not None and (ends_at_unknown or not word.startswith("-") or any(name in line.values for name in program_flags)):
            line.operands += [word, *rest]
            break
        if flag is None and not word.startswith("-"):
            line.operands.append(word)
            continue
        if flag is None:
            raise Refused(f"{spelling} is not supported; the flags are {', '.join(flag.name for flag in flags if not flag.refusal)}")
        if flag.refusal:
            raise Refused(f"{spelling} is not supported; {flag.refusal}")
        if not flag.takes_value and value is not None:
            raise Refused(f"{spelling} takes no value")
        if flag.takes_value and value is None:
            if not rest:
                raise Refused(f"{spelling} needs a value")
            value = rest.pop(0)
        line.values.setdefault(flag.name, []).append(value or "")
    return line


def notice(text: str) -> None:
    print(f"notice: {text}", file=sys.stderr, flush=True)


def replace_process(command: Sequence[str], environment: Mapping[str, str] | None = None) -> NoReturn:
    try:
        os.execvpe(command[0], list(command), {**os.environ, **(environment or {})})
    except OSError as error:
        raise Refused(f"cannot run {command[0]}: {error.strerror}") from error


def run_main(name: str, main: Callable[[list[str]], None]) -> None:
    try:
        main(sys.argv[1:])
    except Refused as refusal:
        print(f"{name}: {refusal}", file=sys.stderr)
        sys.exit(2)
