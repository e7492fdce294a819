#!/bin/bash
# Hosts with Debian 13 go through administration.common. They have the newest systemd that is tested.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/administration.common
. "$(dirname "$0")/administration.common"
administer trixie
finish
