"""Ansible has no filter that reads TOML."""

import tomllib


def from_toml(text):
    return tomllib.loads(text.removeprefix("\ufeff"))


class FilterModule:
    def filters(self):
        return {"cssc_from_toml": from_toml}
