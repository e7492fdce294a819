#!/bin/bash
# Runs upgrade_released.sh from the third release, so that the state version rises under load.
# Label: costly
# Also after a change of: /upgrade_released\.sh$
FROM_REVISION=2f784614630e exec "$(dirname "$0")/upgrade_released.sh"
