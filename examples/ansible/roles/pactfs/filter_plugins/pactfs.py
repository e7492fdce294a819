"""Filters that compare the inventory with a cluster. A member is an entry of `members` in `pactctl --json status`."""

from __future__ import annotations

import ipaddress
import json
import re
from typing import Any, Iterable, Mapping

Member = Mapping[str, Any]
WORKING_ROLES = ("leader", "follower", "observer")


def split_address(address: str) -> tuple[str, list[str]]:
    """Returns the host as pactctl prints it, and a list of up to two ports. The port for clients is the last one."""
    try:
        ipaddress.IPv6Address(address)
        return f"[{address}]", []
    except ValueError:
        host = re.sub(r"(:\d+){1,2}$", "", address)
        return host, address[len(host) :].split(":")[1:]


def host_of(address: str) -> str:
    return split_address(address)[0]


def is_same_address(first: str, second: str) -> bool:
    """A port counts only if both addresses have it."""
    first_host, first_ports = split_address(str(first))
    second_host, second_ports = split_address(str(second))
    return first_host == second_host and all(a == b for a, b in zip(reversed(first_ports), reversed(second_ports)))


def known_addresses(names: list[str], hostvars: Mapping[str, Mapping[str, Any]]) -> dict[str, str]:
    """A replica outside the run has only the inventory's variables. Ansible leaves a template as it is if its facts are missing."""
    addresses = {name: hostvars[name].get("pactfs_own_address") or hostvars[name].get("pactfs_address") for name in names}
    return {name: address for name, address in addresses.items() if isinstance(address, str) and "{" not in address}


def members_at(members: list[Member], addresses: Iterable[str]) -> list[Member]:
    return [member for member in members if any(is_same_address(member["address"], address) for address in addresses)]


def members_to_remove(members: list[Member], named: list[str], replicas: dict[str, str]) -> list[Member]:
    """A name may stay in pactfs_remove after a new replica has got that address, so the inventory wins."""
    wanted = members_at(members, replicas.values())
    return [member for member in members_at(members, named) if member not in wanted]


def may_be_removed_already(member: Member) -> bool:
    """A status also shows a former member while its replica runs."""
    return bool(member["reachable"]) and not member["votes"] and member["role"] != "observer"


def differences(members: list[Member], replicas: dict[str, str], named: list[str], unknown: list[str]) -> list[str]:
    """Returns a sentence with a remedy for each difference.

    `replicas` maps the inventory's names to addresses. Any member may be one of the `unknown` replicas, which have no address.
    """
    expected = members_at(members, replicas.values()) + list(filter(may_be_removed_already, members_at(members, named)))
    extra = [
        f"Member {member['id']} at {member['address']} ({member['role']}) is no replica of the inventory. Add its host to "
        f"pactfs_replicas, or remove the member with -e pactfs_remove={member['address']}."
        for member in members
        if member not in expected
    ]
    missing = [
        f"The replica {name} is no member at {address}. Let that host take part in the run, and mend any error above. If its member "
        "was removed, first run pactctl leave there."
        for name, address in replicas.items()
        if not members_at(members, [address])
    ]
    return missing if unknown else extra + missing


def problems(result: dict[str, Any], replicas: dict[str, str]) -> list[str]:
    """Returns a sentence for each replica that does not work. `result` is that of `pactctl status && pactctl health`."""
    if result.get("rc") != 0:
        return ["The cluster has no working leader. See pactctl health."]
    status, health = map(json.loads, result["stdout"].splitlines())
    reasons = {member["id"]: member["role"] for member in status["members"] if member["role"] not in WORKING_ROLES}
    reasons.update({member["id"]: member["problem"] for member in health.get("attention", [])})
    return [
        f"The replica {name} needs attention: {reasons[member['id']]}. See journalctl -u pactd there. If the host is lost, delete "
        f"its line, and run with -e pactfs_remove={member['address']}."
        for name, address in replicas.items()
        for member in members_at(status["members"], [address])
        if member["id"] in reasons
    ]


def config_text(settings: dict[str, object]) -> str:
    """The first line keeps the text from being empty, which Ansible would take for no input."""
    lines = ["[pactd]"]
    for name, value in settings.items():
        if isinstance(value, list):
            value = ",".join(map(str, value))
        if value is not None:
            lines.append(f"{name} = {value}")
    return "\n".join(lines)


class FilterModule:
    def filters(self) -> dict[str, object]:
        exported: list[Any] = [
            host_of,
            is_same_address,
            known_addresses,
            members_at,
            members_to_remove,
            differences,
            problems,
            config_text,
        ]
        return {f"pactfs_{function.__name__}": function for function in exported}
