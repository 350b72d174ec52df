"""Converts the conditions of Grafana OnCall's routes, which test a webhook's payload, to patterns on alert labels."""

import ast
import re

from canopsis.core.matching import pattern as patterns
from canopsis.formats.move_in.account import Document
from canopsis.formats.move_in.first_match import match_all, match_any

_TEMPLATE = re.compile(r"\s*\{\{-?(.*?)-?\}\}\s*", re.DOTALL)
_LABEL_PATHS = (["commonLabels"], ["groupLabels"], ["labels"], ["alerts", 0, "labels"])

_JSON_PAIR = re.compile(r'(?:\.\*)?"(\w+)":(?: ?[?*+]?|\\s[?*+]?)"([^"]*)"(?:\.\*)?')
_OTHER_KEYS = frozenset(
    {"receiver", "status", "externalURL", "generatorURL", "groupKey", "version", "fingerprint", "startsAt", "endsAt"}
    | {"summary", "description", "message", "runbook_url", "title", "state", "ruleName", "ruleUrl", "valueString"}
)
"""The keys of Alertmanager's and Grafana's payloads, and the usual annotations."""

_JSON_SYNTAX = re.compile(r'["$]|(?<!\[)\^|\\[{}\[\]]')


def convert_template(template: str) -> Document:
    """Convert a template that is one expression about labels. Raises ValueError."""
    match = _TEMPLATE.fullmatch(template)
    try:
        # The supported part of Jinja's expressions is also valid Python. It is only parsed, never run.
        return _convert_expression(ast.parse(match[1].strip() if match else "", mode="eval").body)
    except SyntaxError, ValueError:
        raise ValueError(f"the template {template} does more than compare labels") from None


def convert_regex(regex: str) -> Document:
    """Convert a regular expression that OnCall searches for in the payload's JSON. Raises ValueError, InputError."""
    regex = regex.replace('\\"', '"')
    pattern: Document
    if pair := _JSON_PAIR.fullmatch(regex):
        if pair[1] in _OTHER_KEYS:
            raise ValueError(f"the expression {regex} tests the payload's field {pair[1]}, which is no label")
        pattern = {"alert_labels": {"$regex": f"^{pair[1]}=(?:{pair[2]})$"}}
    elif _JSON_SYNTAX.search(regex):
        raise ValueError(f"the expression {regex} depends on the layout of the payload")
    else:
        pattern = match_any([{field: {"$regex": regex}} for field in ("alert_labels", "output")])
    patterns.compile(pattern)
    return pattern


def _convert_expression(node: ast.expr) -> Document:
    match node:
        case ast.BoolOp(op=operator, values=operands):
            combine = match_all if isinstance(operator, ast.And) else match_any
            return combine([_convert_expression(operand) for operand in operands])
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            return {"$not": _convert_expression(operand)}
        case ast.Compare(left=left, ops=[operator], comparators=[right]):
            pattern: Document = {"alert_labels": _convert_comparison(left, operator, right)}
            label = left if _is_label(left) else right
            default = _read_default(label)
            if default is not None and patterns.compile(pattern)({"alert_labels": [f"{_read_label(label)}={default}"]}):
                lacks_label = {"alert_labels": {"$not": {"$regex": f"^{re.escape(_read_label(label))}="}}}
                pattern = match_any([pattern, lacks_label])
            return {"$not": pattern} if isinstance(operator, ast.NotEq | ast.NotIn) else pattern
    raise ValueError


def _convert_comparison(left: ast.expr, operator: ast.cmpop, right: ast.expr) -> object:
    match left, operator, right:
        case _, ast.Eq() | ast.NotEq(), _:
            return f"{_read_label(left)}={_read_text(right)}"
        case _, ast.In() | ast.NotIn(), ast.List(elts=values) | ast.Tuple(elts=values):
            return {"$in": [f"{_read_label(left)}={_read_text(value)}" for value in values]}
        case _, ast.In() | ast.NotIn(), _:
            return {"$regex": f"^{re.escape(_read_label(right))}=.*{re.escape(_read_text(left))}"}
    raise ValueError


def _is_label(node: ast.expr) -> bool:
    return not isinstance(node, ast.Constant | ast.List | ast.Tuple)


def _read_default(node: ast.expr) -> str | None:
    """Return the value that ``get("severity", "critical")`` has for an alert without the label."""
    match node:
        case ast.Call(args=[_, ast.Constant(value=None)]):
            return None
        case ast.Call(args=[_, default]):
            return _read_text(default)
    return None


def _read_text(node: ast.expr) -> str:
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return node.value
    raise ValueError


def _read_label(node: ast.expr) -> str:
    *path, name = _read_path(node) or [None]
    if path not in _LABEL_PATHS or not isinstance(name, str):
        raise ValueError
    return name


def _read_path(node: ast.expr) -> list[object]:
    """Return the keys that an expression such as ``payload.labels["team"]`` follows in the payload."""
    match node:
        case ast.Name(id="payload"):
            return []
        case ast.Attribute(value=parent, attr=name):
            return [*_read_path(parent), name]
        case ast.Subscript(value=parent, slice=ast.Constant(value=key)):
            return [*_read_path(parent), key]
        case ast.Call(func=ast.Attribute(value=parent, attr="get"), args=[ast.Constant(value=key), *_]):
            return [*_read_path(parent), key]
    raise ValueError
