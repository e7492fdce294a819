#!/bin/bash
# Random sequences of the commands for hosts, against a model of who may enter. setup_model.py has the model.
# shellcheck source=tests/mount/support/pactctl.common
. "$(dirname "$0")/../support/pactctl.common"

steps=40
[[ ! ${PACT_SOAK:-} ]] || steps=400
python3 "$(dirname "$0")/setup_model.py" "$PACT_BIN" "$WORK" "$PACT_SEED" $steps
check "$steps steps of seed $PACT_SEED" test $? = 0
finish
