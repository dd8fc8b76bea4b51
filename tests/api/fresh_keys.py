"""A hook of schemathesis. Its scenarios reuse keys, and it takes the repeat of a deleted message for a new message that got lost.

A schema also cannot say that each name in `mentions` stands in the text.
"""

import uuid

import schemathesis


@schemathesis.hook
def before_call(_context, case, _kwargs):
    key = (case.headers or {}).get("Idempotency-Key")
    if case.meta and case.meta.phase.name == "stateful" and isinstance(key, str) and key.strip() and len(key) < 900:
        case.headers["Idempotency-Key"] = f"{key}{uuid.uuid4().hex}"
    body = case.body if isinstance(case.body, dict) else {}
    if case.meta and case.meta.generation.mode.is_positive and isinstance(body.get("text"), str) and body.get("mentions"):
        body["text"] = "".join(f"@{name.lstrip('@')} " for name in body["mentions"]) + body["text"]
