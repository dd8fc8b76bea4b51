"""A hook of schemathesis. Its scenarios reuse keys, and it takes the repeat of a deleted message for a new message that got lost."""

import uuid

import schemathesis


@schemathesis.hook
def before_call(_context, case, _kwargs):
    key = (case.headers or {}).get("Idempotency-Key")
    if case.meta and case.meta.phase.name == "stateful" and isinstance(key, str) and key.strip() and len(key) < 900:
        case.headers["Idempotency-Key"] = f"{key}{uuid.uuid4().hex}"
