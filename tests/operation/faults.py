"""How a check of the random operator fails."""


class Fault(AssertionError):
    """Its first argument names the kind of fault."""


def require(is_right, kind, detail=""):
    if not is_right:
        raise Fault(kind, detail)
