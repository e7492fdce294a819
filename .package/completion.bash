# shellcheck shell=bash
eval "$(pactctl completion bash)"
