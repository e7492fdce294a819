#!/bin/bash
# Takeovers cause no error under the load of reload_load.sh.
# Label: soak
TAKEOVERS=1 exec "$(dirname "$0")/reload_load.sh"
