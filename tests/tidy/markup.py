"""Checks that the console never turns a text into markup or code.

>>> problems("a.ts", "cell.textContent = name;")
[]
>>> problems("a.ts", "const a = 1;\\ncell.innerHTML = name;")
['a.ts:2: markup: innerHTML can turn a text into markup or code; use h() of view.ts, or textContent']
"""

import doctest
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
FORBIDDEN = re.compile(
    r"\b(innerHTML|outerHTML|insertAdjacentHTML|setHTML\w*|parseHTML\w*|DOMParser|createContextualFragment|srcdoc|document\.write\w*"
    r"|eval(?=\s*\()|new Function)\b"
)


def problems(name, text):
    return [
        f"{name}:{number}: markup: {found} can turn a text into markup or code; use h() of view.ts, or textContent"
        for number, line in enumerate(text.splitlines(), 1)
        for found in FORBIDDEN.findall(line)
    ]


if __name__ == "__main__":
    paths = sorted((ROOT / "jobmanager/console").rglob("*.ts"))
    lines = [line for path in paths for line in problems(path.relative_to(ROOT), path.read_text(encoding="utf-8"))]
    for line in lines:
        print(line)
    sys.exit(1 if lines or doctest.testmod().failed else 0)
