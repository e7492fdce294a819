#!/bin/bash
# Hosts with Debian 11 go through administration.common. They have the oldest systemd that pactfs supports.
# Label: soak downloads unsanitized
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/administration.common
. "$(dirname "$0")/administration.common"
administer bullseye
finish
