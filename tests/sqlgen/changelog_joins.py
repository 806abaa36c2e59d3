"""Random star joins, join orders and range joins over changelogs, against SQLite."""

import argparse
import pathlib
import random
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration" / "lib"))

from join_model import COLUMNS, DIMENSIONS, Tables, create_table


def random_star(dice: random.Random) -> str:
    base = dice.choice(["f", "f", "(SELECT * FROM f WHERE v > -5)", "(SELECT MIN(id) AS id, a, b, SUM(v) AS v, MAX(s) AS s FROM f GROUP BY b, a)"])
    joined, columns = f"{base} t0", ["t0.id", "t0.a", "t0.b", "t0.s"]
    for i in range(1, dice.randint(2, 5)):
        table = dice.choice([*DIMENSIONS, "f", "(SELECT a AS id, MIN(b) AS a, MAX(b) AS b, COUNT(*) AS v, MIN(s) AS s FROM f GROUP BY a)"])
        on = f"t{dice.choice([0, dice.randrange(i)])}.{dice.choice(['a', 'b', 'a', 'b', 'id'])} = t{i}.{dice.choice(['id'] * 9 + ['a'])}"
        on += dice.choice(["", "", "", f" AND t{i}.v <= t{dice.randrange(i)}.v", f" AND t{i}.v > -6", f" AND t{dice.randrange(i)}.v < 6"])
        is_mirrored = i == 1 and dice.random() < 0.2
        joined = f"{table} t1 RIGHT JOIN {joined} ON {on}" if is_mirrored else f"{joined} {dice.choice(['LEFT', 'LEFT', ''])} JOIN {table} t{i} ON {on}"
        columns += [f"t{i}.{name}" for name in COLUMNS if dice.random() < 0.3]
    return f"SELECT {', '.join(columns)} FROM {joined}{dice.choice(['', '', f' WHERE COALESCE(t{i}.v, 0) <> t0.v'])}"


def random_order(dice: random.Random) -> str:
    conditions = ["f.a = d0.id", "f.b = d1.id", dice.choice(["d0.a = d1.a", "d0.v <= d1.v"]), dice.choice(["d1.b = d2.id", "d0.b = d2.b"])]
    return (f"SELECT {dice.choice(['f.id', 'f.v'])}, d0.s, d2.v FROM {', '.join(dice.sample(['f', *DIMENSIONS], 4))} "
            f"WHERE {' AND '.join(dice.sample(conditions, 4))}")


def random_range(dice: random.Random) -> str:
    compares, key = dice.choice(["<", "<=", ">", ">="]), dice.choice(["TRUE", "d.a = f.a"])
    bounds = dice.choice([f"f.v {compares} d.v", f"d.v + 1 {compares} f.v", "f.v BETWEEN d.v AND d.v + 3 * d.a", f"f.v {compares} d.v AND f.b <> d.b"])
    return dice.choice([
        (f"SELECT id, v FROM f WHERE v {compares} (SELECT {dice.choice(['SUM(v)', 'MIN(v) * 0.5', 'MAX(b)', 'COUNT(*)'])} "
         f"FROM {dice.choice(['d0', 'f'])} d WHERE {key})"),
        f"SELECT id, v FROM f WHERE {dice.choice(['', 'NOT'])} EXISTS (SELECT 1 FROM d0 d WHERE {key} AND {bounds})",
        f"SELECT {dice.choice(['f.s', 'd.s', 'f.s, d.v'])} FROM f {dice.choice(['', '', 'LEFT', 'RIGHT', 'FULL'])} JOIN d0 d ON {key} AND {bounds}"])


def conformance_file(seed: int) -> str:
    """For weir-slt, which runs each query with crashes, with rescaling, and without each rule."""
    tables = Tables(seed, facts=10)
    records = [f"file /in/{name}.log\n{tables.changes(name)}" for name in tables.sizes]
    records.append("statement\n" + "".join(create_table(name, "/in") for name in tables.sizes))
    for make in (random_star, random_star, random_order, random_range, random_range):
        query = make(tables.random)
        ttl = "SET 'table.exec.state.ttl' = '100 d';\n" if tables.random.random() < 0.15 else ""
        rows = "".join(" | ".join("NULL" if value is None else str(value) for value in row) + "\n" for row in tables.answer(query))
        records.append(f"query strict\n{ttl}{query}\n----\n{rows}")
    return "\n".join(records)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runner", type=pathlib.Path, default="build/weir-slt")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--files", type=int, default=6, help="each has five queries")
    options = parser.parse_args()
    folder = options.runner.parent / "sqlgen"
    folder.mkdir(exist_ok=True)
    paths = {seed: folder / f"joins-{seed}.slt" for seed in range(options.seed, options.seed + max(1, options.files))}
    for seed, path in paths.items():
        path.write_text(conformance_file(seed))
    if subprocess.run([options.runner, *paths.values()], check=False).returncode != 0:
        sys.exit(1)
    for path in paths.values():
        path.unlink()


if __name__ == "__main__":
    main()
