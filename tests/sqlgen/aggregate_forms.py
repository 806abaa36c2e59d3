"""Aggregate calls that the judge lacks or defines differently. `after` is a call's FILTER or OVER."""
from dialect import differs


def arg_extreme(name: str, value: str, key: str, after: str = "") -> str:
    """ARG_MIN, ARG_MAX, MIN_BY or MAX_BY. The value breaks ties, and NULL is the least value."""
    entry = f"CASE WHEN {key} IS NOT NULL THEN struct_pack(o := {key}, present := {value} IS NOT NULL, v := {value}) END"
    return differs(f"{name}({value}, {key}){after}", f"struct_extract({'MIN' if 'MIN' in name else 'MAX'}({entry}){after}, 'v')")


def sorted_values(value: str, key: str, is_descending: bool, after: str) -> str:
    """The judge's list for an ORDER BY of an integer key. Equal keys have ascending values."""
    order = f"{'-' * is_descending}COALESCE({key}, -1000000000000)"
    entry = f"struct_pack(o := {order}, present := {value} IS NOT NULL, v := {value})"
    return f"list_transform(list_sort(list({entry}){after}), lambda e: e.v)"


def ordered_listagg(value: str, key: str, is_descending: bool, after: str = "") -> str:
    return differs(f"LISTAGG({value}, '-' ORDER BY {key}{' DESC' * is_descending}){after}",
                   f"list_aggregate({sorted_values(value, key, is_descending, after)}, 'string_agg', '-')")


def ordered_element(value: str, key: str, is_descending: bool, after: str = "") -> str:
    """The second element of an ordered ARRAY_AGG."""
    array = differs(f"ARRAY_AGG({value} ORDER BY {key}{' DESC' * is_descending}){after}", sorted_values(value, key, is_descending, after))
    return f"({array})[2]"


def quartile(value: str, fraction: float, after: str = "") -> str:
    """Four times a quartile of integers is an integer, so no rounding is involved."""
    return f"CAST({differs('PERCENTILE', 'quantile_cont')}({value}, {fraction}){after} * 4 AS BIGINT)"


def collected_count(value: str, after: str = "") -> str:
    """How often COLLECT has the string 'a'. A MULTISET has no subscripts, so the count is read from its text."""
    count = f"REGEXP_EXTRACT(CAST(COLLECT({value}){after} AS STRING), '(^.|, )a=([0-9]+)', 2)"
    return differs(f"COALESCE(CAST({count} AS BIGINT), 0)", f"COUNT(CASE WHEN {value} = 'a' THEN 1 END){after}")
