"""Reads the description of the HTTP API, for the checks and tests that hold code to it."""

import dataclasses
import pathlib
import sys

# deploy/deps.sh installs Debian's modules, which another Python on the PATH would not find.
sys.path.append("/usr/lib/python3/dist-packages")
import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDER = ROOT / "jobmanager/rest"


def load(name):
    return yaml.load((FOLDER / name).read_text(encoding="utf-8"), getattr(yaml, "CSafeLoader", yaml.SafeLoader))


SCHEMAS = load("schemas.yml")


def name_of(reference):
    return reference["$ref"].rpartition("/")[2]


@dataclasses.dataclass
class Operation:
    method: str  # "GET"
    path: str  # "/jobs/{jobid}"
    kind: str  # its x-weir
    query: list  # its parameters
    answers: dict  # by status: (content type, schema or None)


def operations():
    document = load("openapi.yml")
    found = []
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            if method == "parameters":
                continue
            answers = {}
            for status, answer in operation["responses"].items():
                if "$ref" in answer:
                    answer = document["components"]["responses"][name_of(answer)]
                ((content_type, content),) = answer["content"].items()
                answers[int(status)] = (content_type, content.get("schema"))
            found.append(Operation(method.upper(), path, operation.get("x-weir"), operation.get("parameters", []), answers))
    return found


def closed(schema, of_flink=False):
    """The schema without references, and with no unknown field allowed. of_flink: also none of Weir's."""
    if "$ref" in schema:
        return closed(SCHEMAS[name_of(schema)], of_flink)
    result = dict(schema)
    for key in ("items", "additionalProperties"):
        if key in schema:
            result[key] = closed(schema[key], of_flink)
    if "anyOf" in schema:
        result["anyOf"] = [closed(choice, of_flink) for choice in schema["anyOf"]]
    if "properties" in schema:
        fields = {name: field for name, field in schema["properties"].items() if not (of_flink and "x-weir" in field)}
        result["properties"] = {name: closed(field, of_flink) for name, field in fields.items()}
        result["required"] = [name for name in schema.get("required", []) if name in fields]
        result["additionalProperties"] = False
    return result
