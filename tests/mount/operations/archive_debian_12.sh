#!/bin/bash
# Hosts with Debian 12 go through administration.common. They have the systemd of the Debian package.
# Label: soak unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/administration.common
. "$(dirname "$0")/administration.common"
administer bookworm
finish
