#!/bin/bash
# Runs upgrade_released.sh from the second release, whose mounts have views.
# Label: soak
FROM_REVISION=d47261b exec "$(dirname "$0")/upgrade_released.sh"
