#!/bin/bash
# Runs upgrade_released.sh from the last release, which tests/released/last names.
here=$(dirname "$0")
FROM_REVISION=$(<"$here/../../released/last") exec "$here/upgrade_released.sh"
