"""The pages that are written by hand name every Kafka property and function, and their links lead somewhere."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]


class Docs(unittest.TestCase):
    def test_kafka_page_is_complete(self):
        page = (ROOT / "docs/reference/connectors/kafka.md").read_text()
        props = (ROOT / "taskmanager/connectors/kafka/table/kafka_props.def").read_text()
        names = re.findall(r'^(?!REFUSED)[A-Z_]+\("([^"]+)"', props, re.M)
        self.assertGreater(len(names), 40)
        for name in names:
            self.assertIn(f"`{name}`", page)

    def test_links_lead_to_files(self):
        pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("examples/**/*.md")]
        links = [(page, link) for page in pages for link in re.findall(r"\]\(([\w./-]+\.\w+)(?:#[\w-]+)?\)", page.read_text())]
        self.assertGreater(len(links), 20)
        self.assertEqual([(page.name, link) for page, link in links if not (page.parent / link).exists()], [])

    def test_troubleshooting_quotes_real_messages(self) -> None:
        files = (file for top in ("client", "common", "jobmanager", "taskmanager") for file in (ROOT / top).rglob("*.[ch]"))
        code = "".join(file.read_text(encoding="utf-8") for file in files if not file.stem.endswith("_test"))
        joined = re.sub(r'"\s+"', "", code)  # a long message consists of adjacent literals
        messages = re.findall(r"^\| `([^`]+)` \|", (ROOT / "docs/how-to/troubleshooting.md").read_text(), re.MULTILINE)
        self.assertGreater(len(messages), 20)
        self.assertEqual([text for text in messages if not re.search(".*".join(map(re.escape, text.split(" ... "))), joined)], [])

    def test_every_function_is_described(self):
        rows = (ROOT / "common/expr/fn.def").read_text().partition("--- Internal ---")[0]
        functions = re.findall(r'^(?:X\(\w+, |REWRITE\()"(\w+?)(?:_[A-Z]+_ON_NULL)?"', rows, re.M)
        self.assertGreater(len(functions), 150)
        words = set(re.findall(r"\w+", (ROOT / "docs/reference/sql/functions.md").read_text() + (ROOT / "docs/reference/sql/types.md").read_text()))
        self.assertEqual(sorted(set(functions) - words - {"ITEM"}), [])  # ITEM is written a[i]


if __name__ == "__main__":
    unittest.main()
